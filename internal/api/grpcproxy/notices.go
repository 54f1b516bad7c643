package grpcproxy

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A member sends progress unasked to a stream that polls. The proxy shares its streams, so this
// progress comes to the watches of all clients. The proxy passes it only to the clients that poll,
// at the rate of a member.

// notifyKey is metadata that members ignore. It gives the watches with progress notifications a
// stream of their own, because a member sends progress unasked only if all watchers want it.
const notifyKey = "cairn-progress-notify"

// groupKey is metadata that members ignore. It gives each watchGroup streams of its own.
const groupKey = "cairn-watch-group"

// upstream returns the metadata of the stream to the cluster for a watch of this client.
func (s *watchStream) upstream(notify bool) metadata.MD {
	_, md := identityOf(s.ctx)
	md.Set(groupKey, s.group)
	md.Set(wire.AsksCompactionKey, "true")
	if notify {
		md.Set(notifyKey, "true")
	}
	return md
}

// sendNotices sends the notices that are held, or sets the timer for the turn of the stream.
func (s *watchStream) sendNotices() error {
	if len(s.held) == 0 {
		return nil
	}
	now := time.Now()
	if s.schedule.Open(now) {
		if wait := s.schedule.Wait(&s.p.watches.unasked, now); wait > 0 {
			s.turn.Reset(wait)
			return nil
		}
	}
	s.schedule.Sent(now, len(s.held))
	defer clear(s.held)
	for w, header := range s.held {
		w.resumesAt = max(w.resumesAt, header.Revision)
		if err := s.st.SendMsg(&pb.WatchResponse{Header: header, WatchId: w.id}); err != nil {
			return err
		}
	}
	return nil
}
