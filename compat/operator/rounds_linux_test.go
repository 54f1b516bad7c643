package operator

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	etcds "github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	rounds    = flag.Int("operator.rounds", 40, "number of steps that the operator takes")
	firstSeed = flag.Uint64("operator.seed", 0, "seed of the first cluster")
)

const roundsPerCluster = 10

// TestOperatorRounds takes random steps of an operator while clients write. After each step, either
// the member has all acknowledged writes, or it refuses with the cause and its files are unchanged.
func TestOperatorRounds(t *testing.T) {
	if os.Getenv(ownMounts) == "" {
		require.Empty(t, os.Getenv("CI"), "small disks need root")
		t.Skip("small disks need root")
	}
	etcd, _, err := etcds.Build()
	require.NoError(t, err)
	programs := []string{"", etcd.Path, previousRelease(t)}
	for n := range (*rounds + roundsPerCluster - 1) / roundsPerCluster {
		seed := *firstSeed + uint64(n)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			o := operator{newCluster(t, programs[seed%uint64(len(programs))], smallDisk),
				rand.New(rand.NewPCG(seed, 0))}
			for range roundsPerCluster {
				o.round()
			}
			for _, m := range o.Members {
				if m.Program != "" {
					o.switchProgram(m)
				}
			}
			o.finish(o.Group)
		})
	}
}

// smallDisk gives a member a file system of its own.
func smallDisk(m *process.Member) {
	disk := filepath.Dir(m.Dir)
	require.NoError(m.T, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=256m"))
	m.T.Cleanup(func() {
		m.Kill()
		require.NoError(m.T, syscall.Unmount(disk, syscall.MNT_DETACH))
	})
}

type operator struct {
	cluster
	rng *rand.Rand
}

func pick[T any](o operator, from ...T) T { return from[o.rng.IntN(len(from))] }

func (o operator) round() {
	steps := map[string]func(*process.Member){"wipe": o.wipe, "old copy": o.putCopyBack,
		"restore": o.restore, "full disk": o.fillDisk, "damage": o.damage,
		"upgrade or take-over": o.switchProgram}
	m := pick(o, o.Members...)
	name := pick(o, "wipe", "old copy", "restore", "full disk", "damage", "damage")
	if m.Program != "" {
		name = "upgrade or take-over"
	}
	o.t.Logf("%s: member %s", name, m.Name)
	o.succeed(m, v3Write, goWrite)
	steps[name](m)
	for _, m := range o.Members {
		o.succeed(m, v3Write)
		o.awaitWhole(m)
	}
}

// end stops or kills a member.
func (o operator) end(m *process.Member) {
	if o.rng.IntN(2) == 0 {
		m.Kill()
		return
	}
	m.Signal(syscall.SIGTERM) // an etcd ends by the signal, without an exit code
	m.AwaitEnd()
}

func (o operator) switchProgram(m *process.Member) {
	o.end(m)
	m.Program = ""
	o.launch(m, "new")
	o.awaitWhole(m)
}

func (o operator) wipe(m *process.Member) {
	o.end(m)
	require.NoError(o.t, os.RemoveAll(pick(o, m.Dir, filepath.Join(m.Dir, "member"))))
	require.Contains(o.t, o.startOrReplace(m), "member replace")
}

func (o operator) putCopyBack(m *process.Member) {
	live, saved := filepath.Join(m.Dir, "member"), m.Dir+".copy"
	o.end(m)
	run(o.t, "cp", "-a", "--sparse=always", live, saved)
	o.launch(m, "existing")
	o.succeed(m, v3Write, goWrite, v3Write)
	o.end(m)
	require.NoError(o.t, os.RemoveAll(live))
	require.NoError(o.t, os.Rename(saved, live))
	if refusal := o.startOrReplace(m); refusal != "" {
		require.Contains(o.t, refusal, "member replace")
	}
}

// restore takes a backup, and replaces member/ of all members by it, as playbooks do. Clients pause
// meanwhile: an older backup would lack their writes.
func (o operator) restore(from *process.Member) {
	o.Stop() // the writers
	ctl := func(args ...string) string {
		return run(o.t, process.Binary, append([]string{"ctl", "--endpoints", from.URL(),
			"--command-timeout", testtime.Patience.String()}, args...)...)
	}
	backup := filepath.Join(o.t.TempDir(), "backup.db")
	ctl("put", "colour", "good")
	ctl("snapshot", "save", backup)
	ctl("put", "colour", "spoilt")
	for _, m := range o.Members {
		m.Kill()
	}
	for _, m := range o.Members {
		live, fresh := filepath.Join(m.Dir, "member"), m.Dir+".restored"
		run(o.t, process.Binary, "restore", backup, "--data-dir", fresh, "--name", m.Name,
			"--initial-cluster", o.Initial(), "--initial-advertise-peer-urls", m.PeerURL())
		require.NoError(o.t, os.RemoveAll(live))
		require.NoError(o.t, os.Rename(filepath.Join(fresh, "member"), live))
		require.NoError(o.t, os.RemoveAll(fresh))
		m.Program = ""
		o.launch(m, pick(o, "new", "existing"))
	}
	o.start(o.Members)
	o.awaitWhole(from)
	require.Equal(o.t, "colour\ngood\n", ctl("get", "colour"))
}

// fillDisk leaves no byte on the disk of a member. The others must go on.
func (o operator) fillDisk(m *process.Member) {
	filler, err := os.Create(m.Dir + ".filler")
	require.NoError(o.t, err)
	for at, step := int64(0), int64(64<<20); step >= 4096; {
		if syscall.Fallocate(int(filler.Fd()), 0, at, step) == nil {
			at += step
		} else {
			step /= 4
		}
	}
	require.NoError(o.t, filler.Close())
	until(o.t, "report of the full disk", func(ctx context.Context) error {
		out, _ := exec.CommandContext(ctx, process.Binary, "doctor",
			"--endpoints", m.URL()).Output()
		if !bytes.Contains(out, []byte("MiB left")) {
			return fmt.Errorf("doctor prints: %s", out)
		}
		return nil
	})
	for _, other := range o.Others(m) {
		o.succeed(other, v3Write, goWrite)
	}
	require.NoError(o.t, os.Remove(filler.Name()))
}

// damage removes a file, cuts it, or changes one of its bytes.
func (o operator) damage(m *process.Member) {
	o.end(m)
	// The files differ between runs, so each run takes the same amount of random numbers.
	which, where, how := o.rng.Float64(), o.rng.Float64(), pick(o, "remove", "cut", "change")
	names := slices.Sorted(maps.Keys(checksums(o.t, filepath.Join(m.Dir, "member"))))
	path := names[int(which*float64(len(names)))]
	data, err := os.ReadFile(path)
	require.NoError(o.t, err)
	at := int(where * float64(len(bytes.TrimRight(data, "\x00"))))
	o.t.Logf("  %s %s at %d", how, strings.TrimPrefix(path, m.Dir), at)
	switch {
	case how == "remove" || len(data) == 0:
		err = os.Remove(path)
	case how == "cut":
		err = os.Truncate(path, int64(at))
	default:
		data[at] ^= 0x55
		err = os.WriteFile(path, data, 0o600)
	}
	require.NoError(o.t, err)
	o.startOrReplace(m)
}

// startOrReplace starts a member whose files were touched. It heals one that reports damage, and
// replaces one that refuses. It returns the refusal.
func (o operator) startOrReplace(m *process.Member) (refusal string) {
	before := checksums(o.t, m.Dir)
	through := pick(o, o.Others(m)...)
	o.launch(m, pick(o, "new", "existing"))
	until(o.t, "start of "+m.Name, func(ctx context.Context) error {
		select {
		case <-m.Ended:
			_, refusal, _ = strings.Cut("\n"+m.Out.String(), "\ncairn: ")
			require.NotEmpty(o.t, refusal, "the member has ended without a reason")
			return nil
		default:
		}
		err := o.check(ctx, m)
		if err != nil && o.corrupt(ctx, through) {
			o.t.Log("  heal")
			out, _ := exec.Command(process.Binary, "ctl", "member", "heal", "--endpoints",
				m.URL()).CombinedOutput()
			return fmt.Errorf("%w; the heal prints: %s", err, out)
		}
		return err
	})
	if refusal == "" {
		return ""
	}
	o.t.Log("  refused:", refusal)
	require.Equal(o.t, 1, m.Cmd.ProcessState.ExitCode())
	assert.Regexp(o.t, `(?i)replace|restore|delete this file`, refusal, "the next step")
	// Before a start, only members of this program can tell that a copy is old.
	if !strings.Contains(refusal, "older copy") ||
		!slices.ContainsFunc(o.Members, func(m *process.Member) bool { return m.Program != "" }) {
		assert.Equal(o.t, before, checksums(o.t, m.Dir), "a refusal has changed files")
	}
	o.replace(m, through)
	return refusal
}

func (o operator) corrupt(ctx context.Context, asked *process.Member) bool {
	list, err := o.clients[asked].AlarmList(ctx)
	return err == nil && slices.ContainsFunc(list.Alarms, func(a *pb.AlarmMember) bool {
		return a.Alarm == pb.AlarmType_CORRUPT
	})
}

// checksums returns those of all files below a directory, which may be missing.
func checksums(t *testing.T, dir string) map[string]uint32 {
	sums := map[string]uint32{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		sum := crc32.NewIEEE()
		_, err = io.Copy(sum, f)
		sums[path] = sum.Sum32()
		return err
	})
	if !os.IsNotExist(err) {
		require.NoError(t, err)
	}
	return sums
}
