//go:build e2e && linux

package layouts

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
	"github.com/cairn-kv/cairn/test/testtime"
)

// layouts put all data on the volume. Directories that m.own does not name belong to root.
var layouts = map[string]func(*machine){
	"the data directory is a link": func(m *machine) { m.link(m.Dir, m.on("data")) },
	"--wal-dir names the real path": func(m *machine) {
		m.link(m.Dir, m.on("data"))
		m.walDir = m.volume + "/data/member/wal"
	},
	"member is a link":  memberLink,
	"member is a mount": memberMount,
	"the data directory is read-only": func(m *machine) {
		m.mkdir(m.Dir + "/member")
		m.readOnly(m.Dir)
		m.mount(m.Dir+"/member", m.on("etcd"))
	},
	"member/wal is a link": func(m *machine) {
		m.mount(m.Dir, m.on("data"))
		if _, err := os.Stat(m.Dir + "/member"); err != nil {
			m.link(m.own(m.mkdir(m.Dir+"/member"))+"/wal", m.on("log"))
		}
	},
	"member/wal is a mount": func(m *machine) {
		m.mount(m.Dir, m.on("data"))
		m.mount(m.own(m.mkdir(m.Dir+"/member"))+"/wal", m.on("log"))
	},
	"--wal-dir is a link in a directory of root": func(m *machine) {
		memberLink(m)
		m.walDir = m.root + "/container/wal"
		m.link(m.walDir, m.on("log"))
	},
	"--wal-dir is a mount without lost+found": func(m *machine) {
		m.mount(m.Dir, m.on("data"))
		m.walDir = m.root + "/container/wal"
		m.mount(m.walDir, m.own(m.mkdir(m.volume+"/log")))
	},
}

func memberLink(m *machine) { m.link(m.own(m.mkdir(m.Dir))+"/member", m.on("etcd")) }

func memberMount(m *machine) { m.mount(m.own(m.mkdir(m.Dir))+"/member", m.on("etcd")) }

// beginnings give a member its first data.
var beginnings = map[string]func(*machine){
	"first start": func(*machine) {},
	"take-over":   (*machine).withEtcd,
	"restore as root": func(m *machine) {
		m.as(0)
		m.restore()
		m.as(owner)
	},
	"offer": func(m *machine) {
		require.Contains(m.t, m.restore("--if-empty"), "Restored revision 33")
		require.Contains(m.t, m.restore("--if-empty"), "has data already")
		m.restore() // it deletes the offer
	},
	"export": func(m *machine) {
		from := m.root + "/home/from"
		m.cairn("restore", m.backup(), "--data-dir", from)
		args := []string{"export", "--data-dir", from, "--etcd-dir", m.Dir, "--for", "3.7"}
		if m.walDir != "" {
			args = append(args, "--etcd-wal-dir", m.walDir)
		}
		m.cairn(args...)
	},
	"backup": func(m *machine) {
		from := m.root + "/home/from"
		m.cairn("restore", m.backup(), "--data-dir", from)
		m.cairn("ctl2", "backup", "--data-dir", from, "--backup-dir", m.Dir,
			"--backup-wal-dir", m.walDir)
	},
}

func TestTheDataStayOnTheVolume(t *testing.T) {
	for name, layout := range layouts {
		for how, begin := range beginnings {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, layout)
				begin(m)
				m.serves("", "new", "--force-new-cluster") // the members have other addresses
				require.Empty(t, m.strays())
				m.anew()
				m.serves("new", "newer")
				if how == "take-over" {
					m.offlineCommands()
				}
			})
		}
	}
}

func (m *machine) offlineCommands() {
	m.t.Helper()
	dirs := slices.Concat([]string{"--data-dir", m.Dir}, m.Flags)
	home := m.root + "/home/"
	require.Contains(m.t, m.cairn(append([]string{"verify"}, dirs...)...), "sound")
	require.Contains(m.t, m.cairn("inspect", "db", m.Dir), "colour")
	m.cairn("utl", "defrag", "--data-dir", m.Dir)
	m.cairn("restore", m.Dir, "--from-wal-dir", m.walDir, "--data-dir", home+"rescued")
	m.cairn(append([]string{"ctl2", "backup", "--backup-dir", home + "copy"}, dirs...)...)
	m.cairn(append([]string{"export", "--etcd-dir", home + "etcd", "--etcd-wal-dir", home + "log",
		"--for", "3.7"}, dirs...)...)
	require.Empty(m.t, m.strays())
	m.anew()
	require.Contains(m.t, m.Refusal(), "were exported")
}

func TestThePreviousReleaseComesBack(t *testing.T) {
	old, err := release.Build(previous)
	require.NoError(t, err)
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, layout)
			m.withEtcd()
			m.serves("", "new", "--force-new-cluster")
			m.anew()
			m.install(old)
			m.serves("new", "newer")
		})
	}
}

// An earlier release has left the data in the container.
func TestFilesOfEtcdAreTakenOnce(t *testing.T) {
	old, err := release.Build(besideVolume)
	require.NoError(t, err)
	for name, layout := range map[string]func(*machine){"link": memberLink, "mount": memberMount} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, layout)
			m.withEtcd()
			m.install(old)
			m.serves("", "new", "--force-new-cluster")
			m.install(process.Binary)
			m.serves("new", "newer")
			require.Contains(t, m.Out.String(), "may be on another disk")
			m.anew()
			require.Contains(t, m.Refusal(), "were taken over before")
			m.serves("", "new", "--take-over=again", "--force-new-cluster")
			require.Empty(t, m.strays())
		})
	}
}

func TestTwoUsersOfAGroup(t *testing.T) {
	for _, how := range []string{"first start", "take-over"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, memberMount)
			beginnings[how](m)
			m.serves("", "new", "--force-new-cluster")
			m.as(colleague)
			m.refuses("permission denied")
			m.as(0)
			m.shell("chmod -R g+rwX " + m.Dir)
			m.as(colleague)
			m.serves("new", "newer")
			m.cairn("utl", "defrag", "--data-dir", m.Dir)
			m.as(owner) // the files of the colleague are for the group, too
			m.serves("newer", "newest")
			m.as(0)
			m.shell("chmod -R g+rwX " + m.Dir)
			m.as(colleague)
			m.offlineCommands()
		})
	}
}

// refuses expects a start that names its cause, and blames neither a process nor the data.
func (m *machine) refuses(cause string) {
	m.t.Helper()
	out := m.Refusal()
	require.Contains(m.t, out, cause)
	require.NotRegexp(m.t, "another process|replace this|restore a backup", out)
}

func TestErrorsNameTheirCause(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*machine)
		cause  string
	}{
		"read-only": {func(m *machine) {
			m.serves("", "new")
			m.readOnly(m.Dir + "/member")
		}, "read-only file system"},
		"the database is that of root": {func(m *machine) {
			m.serves("", "new")
			require.NoError(m.t, os.Chown(m.Dir+"/member/db", 0, 0))
		}, "permission denied"},
		"the volume of the log is missing": {func(m *machine) {
			m.link(m.Dir+"/member/wal", m.volume+"/none")
		}, "/none, which does not exist"},
		"the volume of the data is missing": {func(m *machine) {
			m.link(m.root+"/link", m.volume+"/none")
			m.Dir = m.root + "/link/data"
		}, "/none, which does not exist"},
		"the database of the etcd has its own disk": {func(m *machine) {
			m.mount(m.Dir+"/member/snap", m.on("snap"))
			m.withEtcd()
		}, "a disk of its own"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, memberMount)
			tc.change(m)
			m.refuses(tc.cause)
		})
	}
}

func TestTheMetricMeasuresTheVolume(t *testing.T) {
	t.Parallel()
	m := newMachine(t, memberLink)
	m.Start()
	_, page, err := m.Page("/metrics", testtime.Patience)
	require.NoError(t, err)
	require.Contains(t, page, `cairn_disk_size_bytes{disk="data"} 1.6777216e+08`)
}

// A heal replaces the database, whose directory the operator has put on a disk.
func TestHealAmongVolumes(t *testing.T) {
	t.Parallel()
	m := newMachine(t, func(m *machine) {
		layouts["the data directory is read-only"](m)
		m.mount(m.Dir+"/member/db", m.on("db"))
		m.link(m.Dir+"/member/history", m.on("history"))
	})
	g := &process.Group{T: t,
		Members: []*process.Member{process.NewMember(t, "a"), process.NewMember(t, "b")}}
	cluster := []string{"--initial-cluster", g.Initial(m.Member), "--history-keep", "1h"}
	for _, other := range g.Members {
		other.Launch(cluster...)
	}
	m.Start(cluster...)
	require.Contains(t, m.Out.String(), "also when it gets a snapshot")
	m.cairn("ctl", "--endpoints", g.Members[0].URL(), "put", "colour", "new")
	m.cairn("member", "heal", "--endpoints", m.URL())
	m.Stop()
	m.serves("new", "newer", cluster...)
	left, err := os.ReadDir(m.volume + "/db")
	require.NoError(t, err)
	require.Len(t, left, 1, "only lost+found")
	_, err = os.Readlink(m.Dir + "/member/history")
	require.NoError(t, err)
	require.Empty(t, m.strays())
}

func TestRecoverAmongVolumes(t *testing.T) {
	for _, name := range []string{"the data directory is read-only",
		"--wal-dir is a link in a directory of root"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, layouts[name])
			m.serves("", "new")
			m.Start()
			lost := process.NewMember(t, "lost") // it never starts, so the quorum is gone
			m.cairn("ctl", "--endpoints", m.URL(), "member", "add", "lost", "--peer-urls",
				lost.PeerURL())
			require.Contains(t, m.cairn("recover", "--initial-advertise-peer-urls", m.PeerURL(),
				"--data-dir", m.Dir, "--yes"), "leads the cluster")
			m.Stop()
			require.Empty(t, m.strays())
			m.anew()
			m.serves("new", "newer")
		})
	}
}
