package replica

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/retention"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Retention is how much history automatic compaction keeps.
type Retention = retention.Policy

// compactHistory keeps as much history as is configured.
func (r *Replica) compactHistory(now time.Duration) {
	rev := r.history.Observe(now, retention.Facts{Revision: r.view.KV.Rev(),
		Compacted: r.view.KV.CompactRev(), Leads: r.acts() && !r.compacting})
	if rev > 0 {
		r.compacting = true
		t := ownTicket(now, r.cfg.RequestTimeout, func(a Answer) { r.historyCompacted(rev, a) })
		r.proposeOwn(t, r.leadTerm, wire.KindCompaction, &pb.CompactionRequest{Revision: rev})
	}
	if all, due := r.history.Save(now); due {
		r.shared.revisions.Store(&all)
	}
}

// historyCompacted takes the outcome of an automatic compaction.
func (r *Replica) historyCompacted(rev int64, a Answer) {
	err := a.outcome()
	r.compacting = false
	if err == wire.ErrCompacted {
		return // a client was faster
	}
	if err != nil {
		r.history.Failed()
	}
	r.event(&HistoryCompacted{Revision: rev, Err: err})
}
