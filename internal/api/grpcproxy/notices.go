package grpcproxy

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/watch/prompt"
)

// After a progress request, a member sends progress unasked for a while. The proxy shares its
// streams, so this progress comes to the watches of all clients. The code here passes it to the
// clients that have asked, at the rate of a member, and spares the others.

// notifyKey is metadata that members ignore. It gives the watches with progress notifications a
// stream of their own, because a member sends progress unasked only if all watchers want it.
const notifyKey = "cairn-progress-notify"

// upstream returns the metadata of the stream to the cluster for a watch of this client.
func (s *watchStream) upstream(notify bool) metadata.MD {
	_, md := identityOf(s.ctx)
	if notify {
		md.Set(notifyKey, "true")
	}
	return md
}

// takesNotice reports whether the source gives a notice to the watcher. A client that has not just
// asked gets one in each window. So it misses no periodic notice, and no late response.
func (w *watcher) takesNotice(now time.Time) bool {
	asked := w.s.asked.Load()
	if now.Sub(w.noticed) < prompt.Window && (asked == nil || now.Sub(*asked) >= prompt.Window) {
		return false
	}
	w.noticed = now
	return true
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
		if err := s.st.SendMsg(&pb.WatchResponse{Header: header, WatchId: w.id}); err != nil {
			return err
		}
	}
	return nil
}
