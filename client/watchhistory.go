package client

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// A cluster that was restored from a backup may begin again at a lower revision than its clients
// have seen. A watch that went on there would be silent until the new revisions have reached the
// old ones, and its reader would keep old values. So the watch ends with ErrCompacted: the reader
// has to read the keys again. A cairn names its history, so the watch also notices a restore whose
// revisions have passed the old ones.

func askForHistory(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, follow.HistoryKey, follow.HistoryVersion)
}

// presentOf takes both headers of the response to a call with askForHistory.
func presentOf(r *pb.ResponseHeader, md metadata.MD) (now follow.Present) {
	now.Cluster, now.Revision = r.GetClusterId(), r.GetRevision()
	now.History, now.Forks = follow.ParseHistoryHeader(md.Get(follow.HistoryKey))
	return now
}

// history is what somebody has seen of a cluster.
type history struct {
	cluster uint64 // 0 if it is not known
	rev     int64
	id      string // empty if it is not known
}

// add takes the header of a response.
func (h *history) add(r *pb.ResponseHeader) {
	if id := r.GetClusterId(); id != 0 {
		h.cluster = id
	}
	h.rev = max(h.rev, r.GetRevision())
}

// isOther reports whether a response comes from a cluster with another ID.
func (h history) isOther(r *pb.ResponseHeader) bool {
	return h.cluster != 0 && r.GetClusterId() != 0 && h.cluster != r.GetClusterId()
}

// isGone reports whether the response of a linearizable read shows that the history has ended.
func (h history) isGone(r *pb.ResponseHeader) bool {
	return h.isOther(r) || r.GetRevision() < h.rev
}

// doubt is a watch on a member whose revision is lower than one that its reader has seen.
type doubt struct {
	s    *sub
	seen history
}

// compare looks for signs of a restore when a server has created a watch.
func (ws *watchStream) compare(s *sub, r *pb.ResponseHeader) {
	seen := s.seen
	s.seen.add(r)
	now := presentOf(r, ws.conn.header)
	s.seen.id = now.History
	forked := seen.id != "" && now.History != "" && seen.id != now.History
	continued := now.Contains(follow.Position{History: seen.id, Revision: seen.rev}) == follow.Yes
	switch {
	case seen.isOther(r), forked && !continued:
		ws.restored(s, r)
	case forked && s.op.reconnectNotify: // a follower has to learn the new history
		ws.restored(s, r)
	case seen.isGone(r) && ws.w.c.conn != nil:
		ws.conn.doubts = append(ws.conn.doubts, doubt{s, seen})
		ws.ask()
	}
}

// ask requests the revision of the cluster with a linearizable read: the member of the watches may
// only lag behind. There is one such read at a time.
func (ws *watchStream) ask() {
	c := ws.conn
	if len(c.asked) > 0 || len(c.doubts) == 0 {
		return
	}
	c.asked, c.doubts = c.doubts, nil
	key := c.asked[0].s.op.key // the user may read it
	c.asking.Go(func() {
		for failures := 0; ; failures++ {
			r, err := RetryKVClient(ws.w.c).Range(c.ctx,
				&pb.RangeRequest{Key: key, CountOnly: true})
			if err == nil {
				ws.report(c.ctx, watchEvent{conn: c, now: r.Header})
				return
			}
			pause := clock.Backoff(defaultBackoff, maxBackoff, failures)
			if !retry.IsTransient(err) || clock.Sleep(c.ctx, pause) != nil {
				return
			}
		}
	})
}

// answered takes the answer to ask.
func (ws *watchStream) answered(now *pb.ResponseHeader) {
	for _, d := range ws.conn.asked {
		if ws.subs[d.s] && d.seen.isGone(now) {
			ws.restored(d.s, now)
		}
	}
	ws.conn.asked = nil
	ws.ask()
}

// restored ends a watch.
func (ws *watchStream) restored(s *sub, now *pb.ResponseHeader) {
	ws.remove(s)
	s.parked = false
	ws.finish(s, WatchResponse{Header: now, CompactRevision: max(now.GetRevision(), 1),
		Canceled: true, restored: true})
}
