package v3

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// keepAlives is one stream of keep-alive requests. A client renews all its leases on one stream,
// and in a cluster the leader asks a quorum for each renewal. So the requests that come during one
// round share the next one. The responses have the order of the requests.
type keepAlives struct {
	*leaseServer
	st      grpc.ServerStream
	ctx     context.Context
	from    access.Caller
	movable *movableStream
	request raw
	wake    chan struct{} // gets a token when busy is set
	room    chan struct{} // gets a token when the queue is no longer full

	mu    sync.Mutex
	queue []int64 // IDs of leases; at most wire.MaxRenewals
	busy  bool    // a request from the queue has no response yet
}

// keepAlive returns when the context of the call ends, also while it waits for the next request.
// Only a client that reads no responses delays it, until the connection ends.
func (s *leaseServer) keepAlive(st grpc.ServerStream) error {
	ctx := st.Context()
	k := &keepAlives{leaseServer: s, st: st, ctx: ctx, from: s.access.CallerOf(ctx),
		movable: movableIn(ctx), wake: make(chan struct{}, 1), room: make(chan struct{}, 1)}
	for received := rpc.EachRequest(st, k.receive); ; {
		select {
		case <-k.wake:
			if err := k.renewQueued(); err != nil {
				return err
			}
		case end := <-received:
			if err := k.renewQueued(); err != nil || end == io.EOF {
				return err
			}
			return end
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// receive takes one request. It answers the request itself if that needs no wait.
func (k *keepAlives) receive() error {
	if err := k.st.RecvMsg(&k.request); err != nil {
		return err
	}
	id, ok := wire.ParseLeaseID(k.request.b)
	if !ok {
		return wire.Malformed()
	}
	who, err := k.access.Identify(k.ctx)
	if err != nil {
		return err
	}
	v := k.View()
	if v.Auth.Enabled {
		if err := v.Auth.Known(who); err != nil {
			return err
		}
		if err := v.Auth.Allow(who, machine.LeaseNeeds(nil, v.Leases, id, true)...); err != nil {
			return err
		}
	}
	if k.idle() {
		if ttl, ok := k.RenewAtOnce(id); ok {
			return k.respond(k.header(v, v.KV.Rev()), id, ttl)
		}
	}
	if full := k.push(id); full {
		select {
		case <-k.room:
		case <-k.ctx.Done():
			return status.FromContextError(k.ctx.Err()).Err()
		}
	}
	return nil
}

func (k *keepAlives) idle() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.busy
}

func (k *keepAlives) queued() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.queue) > 0
}

func (k *keepAlives) push(id int64) (full bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.queue = append(k.queue, id); !k.busy {
		k.busy = true
		k.wake <- struct{}{}
	}
	return len(k.queue) == wire.MaxRenewals
}

// take moves IDs from the queue to ids, until ids has wire.MaxRenewals elements.
func (k *keepAlives) take(ids []int64) []int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := min(len(k.queue), wire.MaxRenewals-len(ids))
	if n > 0 && len(k.queue) == wire.MaxRenewals {
		k.room <- struct{}{}
	}
	ids, k.queue = append(ids, k.queue[:n]...), k.queue[n:]
	k.busy = len(ids) > 0
	return ids
}

// revokePause is the time between two renewals of a lease that waits for its revoke.
const revokePause = 50 * time.Millisecond

// renewQueued answers requests until the queue is empty. A lease that ends delays the later
// responses until it is revoked. Up to wire.MaxRenewals of their leases stay alive meanwhile.
func (k *keepAlives) renewQueued() error {
	var sending errgroup.Group // the responses of the last round leave during the next one
	lastAnswer := time.Now()
	for ids := k.take(nil); len(ids) > 0; ids = k.take(ids) {
		v := k.View()
		before := k.header(v, v.KV.Rev())
		ttls, err := k.Renew(k.ctx, ids) // it waits no longer than a request may
		if err = cmp.Or(sending.Wait(), err); err != nil {
			return err
		}
		if i := slices.Index(ttls, wire.LeaseEnding); i >= 0 {
			ttls = ttls[:i]
		}
		renewed := ids[:len(ttls)]
		send := func() (err error) {
			for i := 0; i < len(ttls) && err == nil; i++ {
				err = k.respond(before, renewed[i], ttls[i])
			}
			return err
		}
		switch ids = ids[len(ttls):]; {
		case len(ttls) > 0:
			if lastAnswer = time.Now(); k.queued() {
				sending.Go(send)
			} else if err := send(); err != nil {
				return err
			}
		case time.Since(lastAnswer) > k.RequestTimeout():
			return wire.ErrTimeout
		default:
			select {
			case <-time.After(revokePause):
			case <-k.ctx.Done():
				return status.FromContextError(k.ctx.Err()).Err()
			}
		}
	}
	return nil
}

// respond sends a response. Its header must have the state before the renewal.
func (k *keepAlives) respond(h wire.Header, id, ttlSeconds int64) error {
	if ttlSeconds > 0 && k.cfg.Owners != nil {
		k.cfg.Owners.Note(id, &k.from)
	}
	k.movable.renewed(ttlSeconds)
	b := wire.NewBuilder(64)
	appendHeader(b, h)
	b.Uint(2, uint64(id))
	b.Uint(3, uint64(ttlSeconds))
	return k.st.SendMsg(b.Frame())
}
