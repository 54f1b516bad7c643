package v3

import (
	"context"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// maxKeepAlives bounds the requests of a stream that have no response yet.
	maxKeepAlives = 4 * wire.MaxRenewals
	// overlapFrom is the number of requests from which a round does not wait for the earlier ones.
	overlapFrom = wire.MaxRenewals / 4
	// maxOvertake is how long the result of a round may wait for an earlier round. etcd's client
	// counts the TTL from the response, so an older result would promise too much.
	maxOvertake = 250 * time.Millisecond
	// revokePause is the time between two renewals of a lease that waits for its revoke.
	revokePause = 50 * time.Millisecond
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
	clocked *clockedStream // nil without the clock of a test
	request raw
	wake    chan struct{} // gets a token when a round may be due
	room    chan struct{} // gets a token when the queue is no longer full
	hurry   chan struct{} // gets a token when a request has to wait for an earlier one
	past    pastRenewals  // only renewQueued uses it

	mu    sync.Mutex
	queue []int64 // the leases of the requests that have no response yet
	asked int     // so many of them are in a round
}

// keepAlive returns when the context of the call ends, also while it waits for the next request.
// Only a client that reads no responses delays it, until the connection ends.
func (s *leaseServer) keepAlive(st grpc.ServerStream) error {
	ctx := st.Context()
	access.CallOf(ctx).KeepLogin()
	k := &keepAlives{leaseServer: s, st: st, ctx: ctx, from: s.access.CallerOf(ctx),
		movable: movableIn(ctx), wake: make(chan struct{}, 1), room: make(chan struct{}, 1),
		hurry: make(chan struct{}, 1), past: pastRenewals{}}
	if clock := s.cfg.LeaseClock; clock != nil {
		defer k.attachClock(clock).end()
	}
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
	if err := k.access.MayRenew(k.ctx, id); err != nil {
		return err
	}
	if k.idle() {
		v := k.View()
		if ttl, ok := k.RenewAtOnce(id); ok {
			return k.respond(k.header(v.KV.Rev(), v.Term), id, ttl)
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
	return len(k.queue) == 0
}

func (k *keepAlives) push(id int64) (full bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.queue = append(k.queue, id); len(k.queue) == 1 || len(k.queue)-k.asked == overlapFrom {
		select {
		case k.wake <- struct{}{}:
		default:
		}
	}
	if len(k.queue) == 2 {
		select {
		case k.hurry <- struct{}{}:
		default:
		}
	}
	return len(k.queue) == maxKeepAlives
}

// patienceOf returns how long the round of these leases may take for the sake of other streams.
// Only the sole request of a stream waits, because the responses keep their order.
func (k *keepAlives) patienceOf(ids []int64, term uint64) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.queue) > 1 {
		return 0
	}
	select {
	case <-k.hurry: // it is about requests that have their responses
	default:
	}
	return k.past.patience(ids[0], term)
}

// take returns the leases of the next round, or none if no round is due.
func (k *keepAlives) take() []int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := min(len(k.queue)-k.asked, wire.MaxRenewals)
	if k.asked > 0 && n < overlapFrom {
		return nil
	}
	k.asked += n
	return k.queue[k.asked-n : k.asked]
}

// pop removes n requests that have their responses. With again, all others need a new round.
func (k *keepAlives) pop(n int, again bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n > 0 && len(k.queue) == maxKeepAlives {
		k.room <- struct{}{}
	}
	if k.queue, k.asked = k.queue[n:], k.asked-n; again {
		k.asked = 0
	}
}

// renewalRound is one request to the leader.
type renewalRound struct {
	before wire.Header
	ids    []int64
	ttls   []int64
	err    error
	began  time.Time
	ended  time.Time
	done   chan struct{}
}

func (k *keepAlives) ask(before wire.Header, ids []int64) *renewalRound {
	r := &renewalRound{before: before, ids: ids, began: time.Now(), done: make(chan struct{})}
	patience := k.patienceOf(ids, before.Term)
	go func() {
		defer close(r.done)
		if patience > 0 {
			r.ttls, r.err = k.pacer.renew(k.ctx, k.Leases, ids[0], patience, k.hurry)
		} else {
			r.ttls, r.err = k.Renew(k.ctx, ids) // it waits no longer than a request may
		}
		r.ended = time.Now()
	}()
	return r
}

// repeatOvertakers begins those of the later rounds again that have ended long before r. They keep
// their headers, so that the revision of the responses does not go back.
func (k *keepAlives) repeatOvertakers(r *renewalRound, later []*renewalRound) {
	for i, l := range later {
		select {
		case <-l.done:
			if r.ended.Sub(l.ended) > maxOvertake {
				later[i] = k.ask(l.before, l.ids)
			}
		default:
		}
	}
}

// renewQueued answers requests until the queue is empty. A lease that ends delays the later
// responses until it is revoked. Their leases are renewed again and again meanwhile.
func (k *keepAlives) renewQueued() error {
	var rounds []*renewalRound
	for lastAnswer := time.Now(); ; {
		for ids := k.take(); len(ids) > 0; ids = k.take() {
			v := k.View()
			rounds = append(rounds, k.ask(k.header(v.KV.Rev(), v.Term), ids))
		}
		if len(rounds) == 0 {
			return nil
		}
		r := rounds[0]
		select {
		case <-k.wake:
			continue
		case <-r.done:
			rounds = rounds[1:]
		}
		k.repeatOvertakers(r, rounds)
		err, n := r.err, 0
		for ; err == nil && n < len(r.ids) && r.ttls[n] != wire.LeaseEnding; n++ {
			err = k.respond(r.before, r.ids[n], r.ttls[n])
		}
		if err != nil {
			return err
		}
		if len(r.ids) == 1 {
			k.past.note(r.ids[0], r.before.Term, r.began, r.ttls[0])
		}
		ending := n < len(r.ids)
		for ; ending && len(rounds) > 0; rounds = rounds[1:] {
			<-rounds[0].done // its TTLs would be outdated when their turn comes
		}
		switch k.pop(n, ending); {
		case n > 0:
			lastAnswer = time.Now()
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
}

// respond sends a response. Its header must have the state before the renewal.
func (k *keepAlives) respond(h wire.Header, id, ttlSeconds int64) error {
	if ttlSeconds > 0 && k.cfg.Owners != nil {
		k.cfg.Owners.Note(id, k.from)
	}
	k.movable.renewed(ttlSeconds)
	if ttlSeconds > 0 && k.clocked != nil {
		k.clocked.observer.Renewed(id)
		defer k.clocked.observer.Responded(id)
	}
	return k.send(h, id, ttlSeconds)
}

func (k *keepAlives) send(h wire.Header, id, ttlSeconds int64) error {
	b := wire.NewBuilder(64)
	appendHeader(b, h)
	b.Uint(2, uint64(id))
	b.Uint(3, uint64(ttlSeconds))
	return k.st.SendMsg(b.Frame())
}
