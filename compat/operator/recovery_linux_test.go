package operator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var recoveryRounds = flag.Int("operator.recoveries", len(disasters),
	"number of disasters that the operator recovers from")

const recoveriesPerCluster = 4

// TestRecoveryRounds lets an operator recover from disasters, with the usual mistakes. Each member
// that serves has exactly the keys of the history that the operator has asked for. Each other one
// refuses with its files unchanged, and the printed advice brings it back.
func TestRecoveryRounds(t *testing.T) {
	t.Parallel()
	for n := 0; n*recoveriesPerCluster < *recoveryRounds; n++ {
		seed := *firstSeed + uint64(n)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := newRecovery(t, seed)
			names := slices.Sorted(maps.Keys(disasters))
			for i := range recoveriesPerCluster {
				name := names[r.rng.IntN(len(names))]
				if turn := seed*recoveriesPerCluster + uint64(i); turn < uint64(len(names)) {
					name = names[turn] // the first seeds have each disaster
				}
				t.Log(name)
				r.rng.Shuffle(len(r.Members), func(a, b int) {
					r.Members[a], r.Members[b] = r.Members[b], r.Members[a]
				})
				r.write(r.Members...)
				disasters[name](r, r.Members[0], r.Members[1:])
				r.write(r.Members...)
				r.Agree()
				require.NotContains(t, report(r.Members[0], "alarm", "list"), "CORRUPT")
			}
		})
	}
}

// recovery is a cluster of three, and the model of its present history.
type recovery struct {
	*process.Group
	t      *testing.T
	rng    *rand.Rand
	model  map[string]string
	writes int
}

// savedState is a backup or the copy of a directory, and its model.
type savedState struct {
	path  string
	model map[string]string
}

func newRecovery(t *testing.T, seed uint64) *recovery {
	r := &recovery{Group: &process.Group{T: t}, t: t, rng: rand.New(rand.NewPCG(seed, 1)),
		model: map[string]string{}}
	for _, name := range []string{"m1", "m2", "m3"} {
		m := process.NewMember(t, name, "--strict-reconfig-check=false",
			"--heartbeat-interval", "50", "--election-timeout", "500")
		if os.Getenv(ownMounts) != "" {
			smallDisk(m) // it has small log files
		}
		r.Members = append(r.Members, m)
		t.Cleanup(func() {
			if out := m.Out.String(); t.Failed() {
				t.Logf("member %s:\n%s", m.Name, out[max(0, len(out)-6000):])
			}
		})
	}
	r.Start()
	return r
}

func (r *recovery) boot(members ...*process.Member) {
	for _, m := range members {
		m.Launch("--initial-cluster", r.Initial())
	}
}

func (r *recovery) killAll() {
	for _, m := range r.Members {
		m.Kill()
	}
}

func (r *recovery) call(m *process.Member, f func(context.Context, *client.Client) error) {
	r.t.Helper()
	c := connect(r.t, m)
	defer func() { _ = c.Close() }()
	until(r.t, "call of "+m.Name, func(ctx context.Context) error {
		m.Alive()
		return f(ctx, c)
	})
}

// write puts some new keys, and then requires that these members have exactly the model.
func (r *recovery) write(members ...*process.Member) {
	r.t.Helper()
	for range 1 + r.rng.IntN(8) {
		r.writes++
		key := fmt.Sprint("key", r.writes)
		r.model[key] = key
		r.call(members[0], func(ctx context.Context, c *client.Client) error {
			_, err := c.Put(ctx, key, key)
			return err
		})
	}
	for _, m := range members {
		r.call(m, func(ctx context.Context, c *client.Client) error {
			all, err := c.Get(ctx, "", client.WithPrefix())
			if err != nil {
				return err
			}
			has := map[string]string{}
			for _, kv := range all.Kvs {
				has[string(kv.Key)] = string(kv.Value)
			}
			require.Equal(r.t, r.model, has, "on member %s", m.Name)
			return nil
		})
	}
}

func (r *recovery) backup(from *process.Member) savedState {
	s := savedState{filepath.Join(r.t.TempDir(), "backup.db"), maps.Clone(r.model)}
	run(r.t, process.Binary, "ctl", "snapshot", "save", s.path, "--endpoints", from.URL())
	return s
}

// restore uses the usual flags of the members, so the new cluster has the IDs of the first one.
func (r *recovery) restore(s savedState, members ...*process.Member) {
	for _, m := range members {
		require.NoError(r.t, os.RemoveAll(m.Dir))
		run(r.t, process.Binary, "restore", s.path, "--data-dir", m.Dir, "--name", m.Name,
			"--initial-cluster", r.Initial(), "--initial-advertise-peer-urls", m.PeerURL())
	}
	r.model = maps.Clone(s.model)
}

// refuses starts a member beside a quorum with another history. It must end, and change nothing.
func (r *recovery) refuses(m *process.Member) {
	r.t.Helper()
	until(r.t, "refusal of "+m.Name, func(context.Context) error {
		before := checksums(r.t, m.Dir)
		out := m.Refusal("--initial-cluster", r.Initial())
		require.Contains(r.t, out, "has another history than its cluster: it holds")
		if strings.Contains(out, "opened data directory") {
			return errors.New("the others have answered only after the start")
		}
		require.Equal(r.t, before, checksums(r.t, m.Dir))
		return nil
	})
}

// followRefusal runs the command that a member has printed at its end.
func (r *recovery) followRefusal(m *process.Member) {
	r.t.Helper()
	others := r.Others(m)
	r.write(others...)
	args := advised(r.t, strings.ReplaceAll(m.Out.String(), "OTHER-MEMBER", others[0].URL()),
		"member replace")
	cmd := exec.CommandContext(testtime.Context(r.t), process.Binary, args...)
	out := &process.Output{}
	cmd.Stdout, cmd.Stderr = out, out
	require.NoError(r.t, cmd.Start())
	r.awaitOutput(out, "to be started")
	r.write(others...) // both know the new member then
	r.join(m)
	require.NoError(r.t, cmd.Wait(), "%s", out)
}

func (r *recovery) join(m *process.Member) {
	require.NoError(r.t, os.RemoveAll(m.Dir))
	m.Start("--initial-cluster", r.Initial(), "--initial-cluster-state", "existing")
}

// force makes the data of one member those of the cluster, as the guide says.
func (r *recovery) force(m *process.Member) {
	r.killAll()
	m.Start("--force-new-cluster")
	r.write(m)
}

// grow adds the other members to a forced one.
func (r *recovery) grow(m *process.Member) {
	others := r.Others(m)
	r.Members = []*process.Member{m}
	for _, next := range others {
		run(r.t, process.Binary, "member", "add", next.Name, "--peer-urls", next.PeerURL(),
			"--endpoints", m.URL(), "--command-timeout", testtime.Patience.String())
		r.Members = append(r.Members, next)
		r.join(next)
		r.write(r.Members...)
	}
}

func (r *recovery) awaitOutput(out *process.Output, texts ...string) (found string) {
	r.t.Helper()
	until(r.t, fmt.Sprintf("output %q", texts), func(context.Context) error {
		for _, found = range texts {
			if strings.Contains(out.String(), found) {
				return nil
			}
		}
		return errors.New(out.String())
	})
	return found
}
