//go:build e2e && linux

package network

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/engine/yielding"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	catchUpKeys  = 200_000
	catchUpValue = 256 // size in bytes
	perTxn       = 64
)

// manyKeysBehind returns a cluster with a member that is down, and lacks catchUpKeys keys.
func manyKeysBehind(t testing.TB) (s *scene, lead, behind *process.Member) {
	s = newScene(t, steady, "--snapshot-catchup-entries", "500")
	lead = s.Leader()
	behind = s.Others(lead)[0]
	behind.Kill()
	away(t, behind)
	hurry(t)
	value := strings.Repeat("v", catchUpValue)
	began := time.Now()
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Go(func() {
			for first := w * perTxn; first < catchUpKeys; first += 4 * perTxn {
				var ops []clientv3.Op
				for i := first; i < first+perTxn; i++ {
					ops = append(ops, clientv3.OpPut(fmt.Sprintf("far/%06d", i), value))
				}
				if _, err := s.outside[lead].Txn(testtime.Context(t)).Then(
					ops...).Commit(); err != nil {
					t.Errorf("load: %v", err)
					return
				}
			}
		})
	}
	wg.Wait()
	t.Logf("%d keys were put in %v", catchUpKeys, time.Since(began))
	return s, lead, behind
}

// BenchmarkCatchUp measures how much a snapshot for a follower delays puts.
func BenchmarkCatchUp(t *testing.B) {
	s, lead, behind := manyKeysBehind(t)
	time.Sleep(2 * time.Second) // let background work end

	// A part of the cost of a catch-up is the follower's own work, which would usually happen on
	// another machine. So the same work also runs during the measurements without a catch-up, with
	// which the others are compared. Both kinds take turns, because this machine has other work,
	// too.
	image := filepath.Join(filepath.Dir(behind.Dir), "image")
	s.save(lead, image)
	pairs := 5
	if *long {
		pairs = 15
	}
	var alone, beside, sent, lasted []time.Duration
	for range pairs {
		alone = append(alone, percentile(s.rate(lead, func() {
			time.Sleep(1500 * time.Millisecond)
		}), .99))
		beside = append(beside, percentile(s.rate(lead, func() { s.takeInBeside(image) }), .99))
		sent = append(sent, percentile(s.rate(lead, func() {
			began := time.Now()
			behind.Launch()
			behind.Out.Await(t, "installed a snapshot")
			lasted = append(lasted, time.Since(began))
		}), .99))
		// Until the follower has caught up, the leader keeps entries for it. It would then need no
		// snapshot in the next round. The leader looks at that only when it trims its log.
		behind.Await()
		s.Agree()
		s.rate(lead, func() { time.Sleep(2200 * time.Millisecond) }) // 1100 entries
		s.Agree()
		behind.Kill()
	}
	behind.Start()
	measured(t, "snapshot: from the follower's start until it has the state", 0, lasted...)
	measured(t, "puts at 500/s: p99 in peace", 0, alone...)
	measured(t, "puts at 500/s: p99 with a follower's work beside", 0, beside...)
	measured(t, "puts at 500/s: p99 while a snapshot is sent", 0, sent...)
	require.Equal(t, lead, s.Leader())
	s.end()
}

// save stores the snapshot that a follower would get.
func (s *scene) save(from *process.Member, path string) {
	r, err := s.outside[from].Snapshot(testtime.Context(s.t))
	require.NoError(s.t, err)
	defer r.Close()
	f, err := os.Create(path)
	require.NoError(s.t, err)
	defer f.Close()
	_, err = io.Copy(f, r)
	require.NoError(s.t, err)
}

// takeInBeside loads a snapshot as a follower does, in a process with the same low priority.
func (s *scene) takeInBeside(image string) {
	self, err := os.Executable()
	require.NoError(s.t, err)
	args := append(unhurried(), self, "-takein", image)
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	require.NoError(s.t, err, "%s", out)
}

var takeInImage = flag.String("takein", "", "only do what a follower does with an image; BenchmarkCatchUp uses it")

// takeIn makes a database from a snapshot and opens it, as a follower does.
func takeIn(image string) error {
	dir, err := os.MkdirTemp(filepath.Dir(image), "taken")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	in, err := os.Open(image)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(filepath.Join(dir, "received"))
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	f, err := snapshot.OpenFile(vfs.OS(), out.Name())
	if err != nil {
		return err
	}
	defer f.Close()
	eng, err := pebble.Open(vfs.OS(), filepath.Join(dir, "db"), pebble.Options{})
	if err != nil {
		return err
	}
	if err := f.Load(context.Background(), eng, nil); err != nil {
		return err
	}
	_, err = machine.Open(machine.Config{}, yielding.Wrap(eng))
	return errors.Join(err, eng.Close())
}

// away reduces the load that a stopped member will put on this machine after its next start, as if
// it ran on another machine: its files move to memory, and its process gets a low priority.
func away(t testing.TB, m *process.Member) {
	dir := newMemory(t)
	out, err := exec.Command("cp", "-a", m.Dir, dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	m.Dir = filepath.Join(dir, filepath.Base(m.Dir))
	m.Under = unhurried()
}

// unhurried starts a command with a low priority and in a separate session. Some kernels divide the
// processors among sessions first, and would otherwise count its work as that of the other members.
// On a busy machine such a command may starve. So priorities change only with -long.
func unhurried() []string {
	if !*long {
		return nil
	}
	return []string{"setsid", "nice", "-n", "19"}
}

// hurry gives the processes of this session, including the members, priority over all others until
// the test ends. It has no effect if the kernel does not group processes by session, or without
// -long.
func hurry(t testing.TB) {
	if !*long {
		return
	}
	set := func(nice string) { _ = os.WriteFile("/proc/self/autogroup", []byte(nice), 0) }
	set("-10")
	t.Cleanup(func() { set("0") })
}

// rate sends puts at a fixed rate through one member while during runs. It returns how long each
// put took, from the time at which it was due.
func (s *scene) rate(through *process.Member, during func()) (took []time.Duration) {
	s.t.Helper()
	const every = 2 * time.Millisecond
	c := s.outside[through]
	value := strings.Repeat("w", catchUpValue)
	stop, done := make(chan struct{}), make(chan struct{})
	var mu sync.Mutex
	keys := rand.New(rand.NewPCG(s.seed, s.rng.Uint64()))
	go func() {
		defer close(done)
		var wg sync.WaitGroup
		defer wg.Wait()
		for due := time.Now(); ; due = due.Add(every) {
			time.Sleep(time.Until(due)) // real time: the pace of the load
			select {
			case <-stop:
				return
			default:
			}
			key := fmt.Sprintf("far/%06d", keys.IntN(catchUpKeys))
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
				defer cancel()
				if _, err := c.Put(ctx, key, value); err != nil {
					s.t.Errorf("put: %v", err)
				}
				mu.Lock()
				took = append(took, time.Since(due))
				mu.Unlock()
			})
		}
	}()
	defer func() {
		close(stop)
		<-done
	}()
	during()
	return // the last puts still add to took
}
