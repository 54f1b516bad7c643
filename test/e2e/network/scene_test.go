//go:build e2e && linux

package network

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

const electionTimeout = time.Second // etcd's default

// steady is for tests that require the same leader, also on a busy machine.
const steady = "--election-timeout=1000"

// scene is a cluster of three members in a lab.
type scene struct {
	*process.Group
	t     testing.TB
	net   process.Network
	seed  uint64
	rng   *rand.Rand
	disks map[*process.Member]*process.Disk
	load  *load

	history *workload.History // of the load; it has the clock

	// clients of each member: on its own machine, and on the router
	inside, outside map[*process.Member]*clientv3.Client
}

// diskBytes is the size of a disk. A member rejects writes when the free space is less than three
// log segments.
const diskBytes = 1 << 30

// onDisk says which files of a member are on a separate disk.
type onDisk int

const (
	nothing onDisk = iota
	everything
)

// newScene starts three members. It skips the test if this machine cannot run a lab.
func newScene(t testing.TB, flags ...string) *scene { return stage(t, nothing, flags...) }

func stage(t testing.TB, own onDisk, flags ...string) *scene {
	t.Helper()
	if unable != "" {
		t.Skip("SKIP: " + unable)
	}
	s := &scene{t: t, seed: *seed, history: workload.NewHistory(),
		disks:   map[*process.Member]*process.Disk{},
		inside:  map[*process.Member]*clientv3.Client{},
		outside: map[*process.Member]*clientv3.Client{}}
	s.rng = rand.New(rand.NewPCG(s.seed, 0))
	s.Group = &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} {
		m := &process.Member{T: t, Name: name, Dir: filepath.Join(t.TempDir(), name), Flags: flags}
		s.must(s.net.Add(m))
		if own == everything {
			s.disks[m] = newDisk(t, diskBytes)
			m.Dir = filepath.Join(s.disks[m].Path, "data")
		}
		s.Members = append(s.Members, m)
	}
	t.Cleanup(s.clear)
	s.Start()
	for _, m := range s.Members {
		s.inside[m], s.outside[m] = m.Connect(), s.Connect(m)
	}
	s.ready()
	return s
}

// clear ends all processes, even stopped or blocked ones.
func (s *scene) clear() {
	for _, d := range s.disks {
		assert.NoError(s.t, d.Thaw())
	}
	assert.NoError(s.t, s.net.Close())
	for _, m := range s.Members {
		if s.t.Failed() && m.Out != nil {
			name := strings.ReplaceAll(fmt.Sprintf("cairn-%s-%s.log", s.t.Name(), m.Name), "/", "-")
			path := filepath.Join(os.TempDir(), name)
			_ = os.WriteFile(path, []byte(m.Out.String()), 0o600)
			s.t.Logf("the output of member %s is in %s", m.Name, path)
		}
	}
}

func (s *scene) must(err error) {
	s.t.Helper()
	require.NoError(s.t, err)
}

func (s *scene) heal() { s.must(s.net.Heal()) }

// slow lets the disk of a member accept writes only for a short time in each interval.
func (s *scene) slow(m *process.Member, apart, open time.Duration) (stop func()) {
	end := s.disks[m].Slow(apart, open)
	stop = func() { assert.NoError(s.t, end()) }
	s.t.Cleanup(stop)
	return stop
}

func newDisk(t testing.TB, bytes int64) *process.Disk {
	d, err := process.NewDisk(bytes)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, d.Close()) })
	return d
}

// newMemory mounts a file system in memory.
func newMemory(t testing.TB) (path string) {
	d, err := process.NewMemoryDisk(64 << 30)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, d.Close()) })
	return d.Path
}

// now returns the time since the scene began.
func (s *scene) now() time.Duration { return s.history.Now() }

// ready waits until writes through every member succeed.
func (s *scene) ready() {
	s.t.Helper()
	s.resumed(s.Members...)
}

// probeTimeout is short, because some servers never answer requests that were running when the
// leader failed.
const probeTimeout = 250 * time.Millisecond

// resumed returns the time until writes through all of the given members succeed.
func (s *scene) resumed(through ...*process.Member) time.Duration {
	s.t.Helper()
	began := time.Now()
	results := make(chan error, len(through))
	for _, m := range through {
		go func() {
			results <- testtime.Poll(s.t.Context(), func() error {
				// real time: an attempt gets longer on a slow machine, and is repeated
				wait := max(probeTimeout, time.Since(began)/10)
				ctx, cancel := context.WithTimeout(s.t.Context(), wait) // real time: as above
				defer cancel()
				_, err := s.outside[m].Put(ctx, "probe/"+m.Name, "x")
				return err
			})
		}()
	}
	for range through {
		require.NoError(s.t, <-results, "writes do not resume")
	}
	return time.Since(began)
}

// gaveUp returns the time until a member reports that it is not the leader.
func (s *scene) gaveUp(m *process.Member) time.Duration {
	s.t.Helper()
	began := time.Now()
	testtime.Until(s.t, m.Name+" to give up the lead", func() bool {
		// real time: an attempt that times out is repeated
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		st, err := s.inside[m].Status(ctx, m.URL())
		cancel()
		return err == nil && st.Leader != st.Header.MemberId
	})
	return time.Since(began)
}

// watchGaveUp starts gaveUp in the background. The returned function waits for the result.
func (s *scene) watchGaveUp(m *process.Member) func() time.Duration {
	result := make(chan time.Duration, 1)
	go func() {
		defer close(result)
		result <- s.gaveUp(m)
	}()
	return func() time.Duration {
		d, ok := <-result
		require.True(s.t, ok, "member %s is still the leader", m.Name)
		return d
	}
}

// stop stops a member's process until it is sent SIGCONT.
func (s *scene) stop(m *process.Member) {
	s.t.Helper()
	m.Signal(syscall.SIGSTOP)
	// A thread that waits for a disk stops later than the others. So wait until all threads have
	// stopped.
	testtime.Until(s.t, "all threads to stop", func() bool {
		stats, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", m.Cmd.Process.Pid))
		for _, path := range stats {
			b, _ := os.ReadFile(path)
			if _, state, ok := strings.Cut(string(b), ") "); ok && state[0] != 'T' {
				return false
			}
		}
		return err == nil
	})
}

// settle ends all faults and waits until all members work again.
func (s *scene) settle() {
	s.t.Helper()
	s.heal()
	for _, m := range s.Members {
		if d := s.disks[m]; d != nil {
			s.must(d.Thaw())
		}
		select {
		case <-m.Ended:
			m.Start()
		default:
			m.Signal(syscall.SIGCONT)
		}
	}
	s.ready()
}

// end settles the cluster, lets the clients continue for a moment, and checks the whole history.
func (s *scene) end() {
	s.t.Helper()
	s.settle()
	if s.load != nil {
		s.load.goesOn()
		s.load.Finish(workload.Etcd(s.Members[0].Connect()), workload.Etcd(s.Members[1].Connect()),
			workload.Etcd(s.Members[2].Connect()))
	}
	s.Agree()
	for _, m := range s.Members {
		require.NotContains(s.t, m.Out.String(), "panic", "member %s", m.Name)
	}
}
