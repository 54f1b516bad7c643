package replica

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// besideLevel0 reports whether a member is known to have level 0.
func (r *Replica) besideLevel0() bool { return r.shared.besideLevel0.Load() }

// BesideLevel0 is besideLevel0 for any goroutine.
func (s *Shared) BesideLevel0() bool { return s.besideLevel0.Load() }

// noteEtcd has all cairns follow etcd's rule for CORRUPT alarms while an etcd is a member: see
// docs/decisions/0007. An etcd may lead, so every member calls it once a second.
func (r *Replica) noteEtcd() {
	r.shareHistory()
	if r.leader != 0 && r.roster().BesideEtcd() && !r.view.BesideEtcd && !r.view.Repeats &&
		r.roster().AllOthers(func(p PeerState) bool { return p.Etcd || p.Level >= wire.Level2 }) {
		r.proposeBody(nil, 0, wire.KindRange, machine.BesideEtcd())
	}
}

// unreadableOnLevel0 is unreadable for a member of level 0. The transport translates most entries.
// It cannot translate a write with a request ID, or a change that has taken no v2 index here. Such
// entries exist if the member has joined later, or was not connected. write is set if an open entry
// is a write, which the member must never get.
func unreadableOnLevel0(m *raftpb.Message, v *machine.View) (committed uint64, open, write bool) {
	for _, e := range m.Entries {
		repeat := false
		if e.GetType() == raftpb.EntryNormal {
			c, err := wire.ParseCommand(e.GetData())
			repeat = err == nil && c.Kind == wire.KindV2 && machine.IsRepeat(&c)
		}
		switch {
		case !repeat && !cluster.Uncounted(e):
		case e.GetIndex() <= m.GetCommit():
			committed = e.GetIndex()
		default:
			open, write = true, write || repeat && v.Repeats
		}
	}
	return committed, open, write
}
