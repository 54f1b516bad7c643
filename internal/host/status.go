package host

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/watch"
)

// View returns the state after the last applied batch.
func (h *Host) View() *machine.View { return h.machine().View() }

// KV returns the keyspace of the present view.
func (h *Host) KV() mvcc.View { return h.machine().View().KV }

// Tree returns the v2 tree of the present view, Paths the watchers of its paths.
func (h *Host) Tree() *v2tree.View { return h.machine().View().Tree }

func (h *Host) Paths() *watch.Paths { return h.paths }

// Term is the present one, as far as this member knows.
func (h *Host) Term() uint64 { return h.shared.Status().Term }

// Hub returns the hub that serves watches of the keyspace.
func (h *Host) Hub() *watch.Hub { return h.hub }

// MemberID and ClusterID name this member and its cluster.
func (h *Host) MemberID() cluster.ID { return h.cfg.MemberID }

func (h *Host) ClusterID() cluster.ID { return h.cfg.ClusterID }

// Leader is the leader as far as this member knows, 0 if it knows none. A member that is cut off
// knows none, so that clients that need a leader go elsewhere.
func (h *Host) Leader() cluster.ID {
	s := h.shared.Status()
	if s.CutOff() != nil {
		return 0
	}
	return s.Leader
}

// LeaderSince is when this member first saw the present leader; zero if it has seen none.
func (h *Host) LeaderSince() time.Time {
	s := h.shared.Status()
	if s.Leader == 0 && s.LeaderSince == 0 {
		return time.Time{}
	}
	return h.start.Add(s.LeaderSince)
}

// Departed is closed when this member has been removed from the cluster, or after a DataLoss.
func (h *Host) Departed() <-chan struct{} { return h.life.departed }

// IsLeader reports whether this member leads.
func (h *Host) IsLeader() bool { return h.shared.Status().LeadTerm != 0 }

// Guest, SparesEtcd and Damaged return the fields of replica.Status.
func (h *Host) Guest() bool { return h.shared.Status().Guest }

func (h *Host) SparesEtcd() bool { return h.shared.Status().SparesEtcd }

func (h *Host) Damaged() bool { return h.shared.Status().Damaged }

// Incomparable returns the connected members whose data this one has failed to compare.
func (h *Host) Incomparable() []cluster.ID {
	if last := h.shared.Status().Incomparable; last != nil {
		return last.Members
	}
	return nil
}

// DatabaseFull reports whether this member refuses writes in the place of the alarm NOSPACE.
func (h *Host) DatabaseFull() bool { return h.shared.FullWithoutAlarm(h.View()) }

// Committed is the last committed log index this member knows of.
func (h *Host) Committed() uint64 { return max(h.shared.Committed(), h.machine().View().Applied) }

// Size is how many bytes the database took at the last measurement. It never waits for the disk.
func (h *Host) Size() engine.Sizes {
	return engine.Sizes{Total: h.space.size.Load(), InUse: h.shared.InUse()}
}

func (h *Host) electionTimeout() time.Duration {
	return h.cfg.Tick * time.Duration(h.cfg.ElectionTicks)
}

// RequestTimeout bounds the wait for a command or a read.
func (h *Host) RequestTimeout() time.Duration { return 5*time.Second + 2*h.electionTimeout() }

// Ready is closed once the member has published itself and serves.
func (h *Host) Ready() <-chan struct{} { return h.life.ready }

// Failed returns why the member cannot write now, nil if it can.
func (h *Host) Failed() error {
	if err := h.life.failed(); err != nil {
		return err
	}
	if d := h.life.halt.Load(); d != nil {
		return d.GRPCStatus().Err()
	}
	if f := h.shared.Status().Failure; f != nil {
		return f.Err
	}
	return nil
}
