//go:build e2e && linux

package network

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/test/damage"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const smallQuota = "--quota-backend-bytes=16777216"

// exceedQuota writes until each member refuses. step is 0 for versions of one key, 1 for new keys.
func (p *patient) exceedQuota(step int) {
	key := 0
	for _, m := range p.Members {
		c := m.Connect()
		for ctx := testtime.Context(p.t); ; key += step {
			require.NoError(p.t, ctx.Err())
			if err := putMiB(p.t, c, key); errors.Is(err, rpctypes.ErrNoSpace) {
				break
			}
		}
	}
}

func (p *patient) writeMiB(n, step int) {
	c := p.Connect()
	for i := range n {
		require.NoError(p.t, putMiB(p.t, c, i*step))
	}
}

func fullDisk(members int) func(*patient) func() {
	return func(p *patient) func() {
		var disks map[string]*process.Disk
		p.Group, disks = onSmallDisks(p.t, members, "data-dir", "wal-dir")
		require.NoError(p.t, disks["small0"].Fill(0))
		c := p.Members[0].Connect()
		p.await(func(t require.TestingT) {
			require.ErrorIs(t, putMiB(p.t, c, 0), rpctypes.ErrNoSpace)
		})
		return disks["small0"].Empty
	}
}

var storageFailures = []failure{{
	name: "full disk of a single member", code: "disk-full", severe: true,
	what: `^member small0 .* MiB left \(/`, advice: "^free some space", cause: fullDisk(1),
}, {
	name: "full disk in a cluster", code: "disk-full", severe: true,
	what: `^member small0 .* MiB left \(/`, advice: "^free some space", cause: fullDisk(3),
}, {
	name: "slow disk", code: "slow-disk", severe: true,
	what: `^member c .*disk is slow.* longest \d{4,} ms`, advice: "move its log .* --wal-dir",
	cause: func(p *patient) func() {
		s, m := p.inLab(everything)
		fast := filepath.Join(newMemory(p.t), "wal")
		p.t.Cleanup(m.Kill)
		stop := s.slow(m, 2*time.Second, 20*time.Millisecond)
		p.await(func(c require.TestingT) {
			_, _ = p.cairn("put", "k", "v")
			require.Contains(c, m.Out.String(), "slow fdatasync")
		})
		return func() {
			stop() // a start syncs too many files for such a disk
			m.Stop()
			_, err := p.execute("mv", filepath.Join(m.Dir, "member", "wal"), fast)
			require.NoError(p.t, err)
			m.Start("--wal-dir", fast)
			s.slow(m, 2*time.Second, 20*time.Millisecond)
		}
	},
}, {
	name: "hanging disk", code: "disk-hangs", severe: true,
	what: "^member c .*disk does not answer", advice: "frozen file system",
	cause: func(p *patient) func() {
		s, m := p.inLab(everything)
		s.must(s.disks[m].Freeze())
		p.do("put", "k", "v")
		return func() { s.must(s.disks[m].Thaw()) }
	},
}, {
	name: "quota full of history", cheap: true, code: "alarm-nospace", severe: true,
	what: "NOSPACE .* is history", advice: "^compact",
	cause: func(p *patient) func() {
		p.secure(3, smallQuota) // the commands must bring certificates and user with them
		p.Start()
		p.exceedQuota(0)
		p.enableUsers()
		return nil
	},
}, {
	name: "quota full of keys", code: "alarm-nospace", severe: true,
	what: "NOSPACE .* of the quota$", advice: "larger --quota-backend-bytes.*cairn alarm disarm",
	cause: func(p *patient) func() {
		p.start(3, smallQuota)
		p.exceedQuota(1)
		return func() {
			p.restart("--quota-backend-bytes=100000000")
			p.do("alarm", "disarm")
		}
	},
}, {
	name: "forgotten alarm", code: "alarm-nospace", severe: true,
	what: "NOSPACE", advice: "^there is space again",
	cause: func(p *patient) func() {
		m := p.start(1, smallQuota) // a member would end an alarm of its own
		c := pb.NewMaintenanceClient(m.Connect().ActiveConnection())
		_, err := c.Alarm(testtime.Context(p.t),
			&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
		require.NoError(p.t, err)
		return nil
	},
}, {
	name: "quota nearly full", code: "quota",
	what: `uses \d+ % of the quota$`, advice: "larger --quota-backend-bytes",
	cause: func(p *patient) func() {
		p.start(3, smallQuota)
		p.writeMiB(13, 1)
		return func() { p.restart("--quota-backend-bytes=100000000") }
	},
}, {
	name: "no compaction", code: "no-compaction",
	what: "never been compacted", advice: "^compact.*--auto-compaction-retention",
	cause: func(p *patient) func() {
		m := p.start(3, smallQuota)
		p.writeMiB(8, 0)
		return func() { require.Less(p.t, p.Status(m).DbSizeInUse, int64(4<<20)) }
	},
}, {
	name: "damaged member", code: "alarm-corrupt", severe: true,
	what: "^member c .*damaged", advice: "heal it",
	cause: func(p *patient) func() {
		m := p.start(3)
		p.do("put", "k", "precious")
		p.Agree()
		m.Stop()
		damage.Value(p.t, m, "precious")
		m.Launch()
		return p.Agree
	},
}, {
	name: "late archive", code: "archive-late",
	what: "archive is .* behind: .*not a directory", advice: "check the store",
	cause: func(p *patient) func() {
		store := filepath.Join(p.t.TempDir(), "store")
		require.NoError(p.t, os.Mkdir(store, 0o700))
		flags := []string{"--archive", store, "--archive-key-file", "none"}
		m := p.start(1, flags...)
		restores := func() {
			at := fmt.Sprint("rev:", p.Status(m).Header.Revision)
			p.await(func(c require.TestingT) {
				_, err := p.execute(process.Binary,
					append([]string{"restore", "--at", at, "--data-dir", p.t.TempDir()},
						flags...)...)
				require.NoError(c, err)
			})
		}
		restores()
		m.Stop()
		require.NoError(p.t, os.Rename(store, store+".away"))
		require.NoError(p.t, os.WriteFile(store, nil, 0o600))
		m.Start()
		p.do("put", "k", "v")
		return func() {
			require.NoError(p.t, os.Symlink(store+".away", store+".link"))
			require.NoError(p.t, os.Rename(store+".link", store))
			restores()
		}
	},
}}
