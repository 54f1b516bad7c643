package operator

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
	"github.com/cairn-kv/cairn/test/testtime"
)

// fromRelease runs a test on a cluster of a release, and then compares its members.
func fromRelease(t *testing.T, version string, test func(cluster), flags ...string) {
	t.Parallel()
	c := newCluster(t, released(t, version), func(m *process.Member) {
		m.Flags = append(m.Flags, flags...)
	})
	c.writeEverywhere()
	c.awaitFounded()
	test(c)
	c.finish(c.Group)
}

func eachRelease(t *testing.T, all []release.Release, test func(cluster)) {
	for _, r := range all {
		t.Run(r.Version, func(t *testing.T) { fromRelease(t, r.Version, test) })
	}
}

// awaitFounded waits until each member has applied the last change of the founding, which sets the
// cluster's version. The manual asks for that before an upgrade from 0.1.0: the log does not say
// which release has written such a change, and 0.1.0 counts it in the v2 index.
func (c cluster) awaitFounded() {
	c.t.Helper()
	for _, m := range c.Members {
		until(c.t, "cluster version at "+m.Name, func(ctx context.Context) error {
			body, err := request(ctx, http.MethodGet, m.URL()+"/version")
			if err == nil && !bytes.Contains(body, []byte(`"etcdcluster":"3.7.`)) {
				err = fmt.Errorf("the versions are %s", body)
			}
			return err
		})
	}
}

func (c cluster) writeEverywhere() {
	c.t.Helper()
	for _, m := range c.Members {
		c.succeed(m, allWrites...)
	}
	for _, m := range c.Members {
		c.awaitWhole(m)
	}
}

func (c cluster) upgrade(m *process.Member) {
	m.Stop()
	m.Program = ""
	c.launch(m, "new")
	c.awaitWhole(m)
}

// upgradeAtOnce stops all members, and starts the program under test.
func (c cluster) upgradeAtOnce() {
	for _, m := range c.Members {
		m.Stop()
	}
	for _, m := range c.Members {
		m.Program = ""
		c.launch(m, "new")
	}
	for _, m := range c.Members {
		c.awaitWhole(m)
	}
}

func TestUpgradeWithAFullStop(t *testing.T) {
	eachRelease(t, release.All, func(c cluster) {
		first := c.Members[0]
		c.upgradeAtOnce()
		c.writeEverywhere()
		betweenElections(c.t, 0, "upgrade", "finish", "--endpoints", first.URL())
		require.NotContains(c.t, report(first, "status")+report(first, "doctor"), "not finished")
	})
}

// The others go on, and the refused member can take the step that its log names.
func TestARollingUpgradeFromAnOlderReleaseIsRefused(t *testing.T) {
	const step = "go through each release from 0.9.0, or stop all members"
	way := []string{previousRelease(t), ""} // "" is today's program
	fromRelease(t, release.All[len(release.All)-2].Version, func(c cluster) {
		m, others := c.Members[0], c.Members[1:]
		m.Stop()
		m.Program = ""
		c.launch(m, "new")
		testtime.Until(c.t, "the refusal", func() bool {
			m.Alive()
			return strings.Contains(m.Printed(), step)
		})
		for _, other := range others {
			c.succeed(other, v3Write, goWrite, v2Write)
		}
		out, err := exec.Command(process.Binary, "put", "k", "v", "--command-timeout", "2s",
			"--endpoints", m.URL()).CombinedOutput()
		require.Error(c.t, err, "%s", out)
		require.Empty(c.t, report(others[0], "alarm", "list"), "a refusal is no corruption")

		for _, program := range way {
			for _, m := range c.Members {
				m.Stop()
				m.Program = program
				c.launch(m, "new")
				c.awaitWhole(m)
			}
		}
	})
}

// At each step, an upgraded member leads, and then one that is not upgraded.
func TestUpgradeMemberByMember(t *testing.T) {
	fromRelease(t, release.Previous, func(c cluster) {
		last := c.Members[2]
		for _, m := range c.Members {
			c.upgrade(m)
			for _, leader := range []*process.Member{m, last} {
				c.lead(leader)
				c.writeEverywhere()
			}
			out, _ := exec.Command(process.Binary, "doctor", "--endpoints",
				c.Members[0].URL()+","+c.Members[1].URL()+","+last.URL()).CombinedOutput()
			require.Contains(t, string(out), "protocol 5")
			if m == last {
				require.NotContains(t, string(out), "different versions")
			} else {
				require.Contains(t, string(out), "different versions")
			}
		}
	})
}

// The upgraded members have never heard the level of the member that returns.
func TestOldMemberReturns(t *testing.T) {
	for name, entries := range map[string]string{"log": "5000", "snapshot": "1"} {
		t.Run(name, func(t *testing.T) {
			fromRelease(t, release.Previous, func(c cluster) {
				old := c.Members[2]
				old.Stop()
				for _, m := range c.Others(old) {
					c.upgrade(m)
				}
				for range 20 {
					c.succeed(c.Members[0], v3Write, goWrite, v2Write)
				}
				c.launch(old, "new")
				c.writeEverywhere()
			}, "--snapshot-catchup-entries", entries)
		})
	}
}

// Changes of the members take the same indexes of the v2 API on all members.
func TestUpgradeByReplacement(t *testing.T) {
	fromRelease(t, release.Previous, func(c cluster) {
		for i, m := range c.Members {
			c.lead(c.Members[(i+2)%3])
			m.Stop()
			m.Program = ""
			c.replace(m, c.Members[(i+1)%3])
			c.writeEverywhere()
		}
	})
}

// An operator undoes an upgrade: a member of the old release joins a cluster that has used all
// forms of entries.
func TestOldMemberJoins(t *testing.T) {
	fromRelease(t, release.Previous, func(c cluster) {
		m := c.Members[2]
		old := m.Program
		for _, m := range c.Members {
			c.upgrade(m)
		}
		c.lead(c.Members[0])
		c.writeEverywhere()
		m.Stop()
		m.Program = old
		c.replace(m, c.Members[0])
		c.writeEverywhere()
	})
}
