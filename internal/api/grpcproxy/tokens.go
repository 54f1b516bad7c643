package grpcproxy

import (
	"context"
	"errors"
	"strconv"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// A stream to a member outlives its simple token, and the proxy shares watch streams. So the proxy
// has two tasks. A new client must not use an open stream with a token that has expired. And a
// client whose token has expired must go on, as it would at a member.

var errTokenLost = status.Error(codes.Unavailable,
	"the cluster no longer accepts the token of this stream: log in again")

// isOutdated reports whether the cluster has refused a watch for a reason that a login repairs.
func isOutdated(resp *client.WatchResponse) bool {
	err := (&client.WatchResponse{Canceled: true, CancelReason: resp.CancelReason}).Err()
	return errors.Is(err, rpctypes.ErrInvalidAuthToken) ||
		errors.Is(err, rpctypes.ErrAuthOldRevision)
}

// checkToken returns an error unless the cluster accepts the simple token of a call now. Members
// check a JWT themselves, at each request of a stream.
func (p *Proxy) checkToken(ctx context.Context) error {
	if !access.HasSimpleToken(ctx) {
		return nil
	}
	members := pb.NewClusterClient(p.client.Load().ActiveConnection())
	_, err := members.MemberList(outgoing(ctx), &pb.MemberListRequest{}) // any user may call it
	return err
}

// watchGroups has the watch streams of clients, by their identity.
type watchGroups struct {
	mu     sync.Mutex
	groups map[string]*watchGroup
	made   int
}

// watchGroup is the clients that share streams to the cluster. A later group with the same
// identity has another name, and so has streams of its own.
type watchGroup struct {
	name    string
	clients int
}

// join returns the name of the group, and whether it had other clients.
func (g *watchGroups) join(identity string) (name string, shared bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	group := g.groups[identity]
	if group == nil {
		g.made++
		group = &watchGroup{name: strconv.Itoa(g.made)}
		g.groups[identity] = group
	}
	group.clients++
	return group.name, group.clients > 1
}

func (g *watchGroups) leave(identity string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.groups[identity].clients--
	if g.groups[identity].clients == 0 {
		delete(g.groups, identity)
	}
}

// holdLogin opens a stream to the cluster while the simple token of a new client is valid. It stays
// open also while the client has no watch.
func (s *watchStream) holdLogin() {
	if !access.HasSimpleToken(s.ctx) || s.p.checkToken(s.ctx) != nil {
		return // the first watch gets the reason
	}
	s.unproven, s.admitted, s.holds = false, true, true
	ctx := context.WithValue(s.ctx, refusal.HoldsStreamKey{}, true)
	s.p.client.Load().Watch(withMetadata(ctx, s.upstream(false)), "")
}

// proveToken checks the token of a client that has joined a group, before its first watch. It
// reports whether the watch may begin. If not, the client has got the reason.
func (s *watchStream) proveToken() bool {
	if !s.unproven {
		return true
	}
	err := s.p.checkToken(s.ctx)
	switch {
	case err == nil:
		s.unproven = false
	case errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken):
		s.refuse(err.Error()) // as a member does
	default:
		s.fail(err)
	}
	return err == nil
}

// tryOtherUpstream moves a new watcher, which a new stream to the cluster has refused, to the
// stream of holdLogin or of the client's other watchers. That has opened while the token was valid.
func (w *watcher) tryOtherUpstream() bool {
	if w.key.notifies != w.progress || !access.HasSimpleToken(w.s.ctx) {
		return false
	}
	open := w.key.notifies && w.s.holds
	w.s.mu.Lock()
	for _, other := range w.s.watchers {
		open = open || other.key.notifies != w.key.notifies
	}
	w.s.mu.Unlock()
	if open {
		w.key.notifies = !w.key.notifies
		w.s.p.watches.add(w)
	}
	return open
}

// mayLogInAgain reports whether the stream can end without a loss, so that its client comes back
// with a new token. It follows the rules of a member. compacted is 0 if the member has not told it.
// Only the goroutine that sends calls it.
func (s *watchStream) mayLogInAgain(compacted int64) bool {
	isCairn := access.ClientOf(s.ctx).HidesProgress
	if !s.admitted || isCairn {
		return false // a login would not help, or the client logs in after the refusal
	}
	resumes := compacted > 0 && access.LogsInForEachStream(s.ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		if w.created && (!resumes || w.resumesAt < compacted) {
			return false
		}
	}
	return true
}
