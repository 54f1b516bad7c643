package concurrency

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	// cleanupTimeout is how long a caller waits for the deletion of its key after a failed
	// wait. The session goes on with it.
	cleanupTimeout = 5 * time.Second
	// firstRepeat and lastRepeat limit the pauses between attempts to change a key.
	firstRepeat = 25 * time.Millisecond
	lastRepeat  = time.Second
)

// ErrSessionExpired is returned when the session ends before its turn has come.
var ErrSessionExpired = errors.New("mutex: session is expired")

// place is the key of one session in the queue of a lock or an election: the keys under a common
// prefix. The key with the oldest create revision is the first in the queue, and its session holds
// the lock or leads.
type place struct {
	s   *Session
	pfx string // with the slash at its end
	key string
	rev int64 // create revision; -1 if the session is not in the queue

	joined bool // counted in the session's queues
	giving bool // give has failed, so its deletion may still take effect

	awaited client.LeaseID // of the last predecessor since enter
}

func newPlace(s *Session, pfx string) place {
	return place{s: s, pfx: pfx, key: pfx + strconv.FormatInt(int64(s.Lease()), 16), rev: -1}
}

// isMine returns a comparison that holds while the key of the session exists.
func (p *place) isMine() client.Cmp {
	return client.Compare(client.CreateRevision(p.key), "=", p.rev)
}

// enter puts the session's key with a value into the queue, unless the key exists. first reports
// whether the key is the first in the queue. present is the existing key, if there was one.
func (p *place) enter(
	ctx context.Context, val string,
) (hdr *pb.ResponseHeader, first bool, present *mvccpb.KeyValue, err error) {
	if p.giving { // a late deletion must not hit a key that this call has taken for its own
		if _, err := p.give(ctx); err != nil {
			return nil, false, nil, err
		}
	}
	if err := p.join(ctx); err != nil {
		return nil, false, nil, err
	}
	p.awaited = client.NoLease
	put := client.OpPut(p.key, val, client.WithLease(p.s.Lease()))
	oldest := client.OpGet(p.pfx, client.WithFirstCreate()...)
	resp, err := p.commit(ctx,
		[]client.Cmp{client.Compare(client.CreateRevision(p.key), "=", 0)},
		[]client.Op{put, oldest}, []client.Op{client.OpGet(p.key), oldest})
	if err != nil {
		if client.OutcomeUnknown(err) {
			p.deleteUnknownKey()
			if ctx.Err() != nil {
				err = ctx.Err() // without it, the client would have asked again
			}
		}
		if p.rev < 0 { // otherwise an earlier call has succeeded, and its caller still holds
			p.leave()
		}
		return nil, false, nil, err
	}
	if len(resp.Responses) != 2 {
		return nil, false, nil, errors.New("concurrency: malformed transaction response")
	}
	p.rev = resp.Header.GetRevision()
	if !resp.Succeeded {
		kvs := resp.Responses[0].GetResponseRange().GetKvs()
		if len(kvs) != 1 {
			return nil, false, nil, errors.New("concurrency: malformed transaction response")
		}
		present, p.rev = kvs[0], kvs[0].CreateRevision
	}
	head := resp.Responses[1].GetResponseRange().GetKvs()
	first = len(head) == 0 || head[0].CreateRevision == p.rev
	return resp.Header, first, present, nil
}

// await waits until the session's key is the first in the queue.
func (p *place) await(caller context.Context) (hdr *pb.ResponseHeader, err error) {
	ctx, cancel := context.WithCancel(caller)
	defer cancel()
	defer context.AfterFunc(p.s.Ctx(), cancel)()
	fail := func(err error) (*pb.ResponseHeader, error) {
		// If the session uses the caller's context, it ends with that. Its lease has not expired.
		if caller.Err() != nil {
			err = caller.Err()
		} else if p.s.Ctx().Err() != nil {
			err = ErrSessionExpired
		}
		return nil, err
	}
	for {
		before, rev, err := p.predecessor(ctx)
		if err != nil {
			return fail(err)
		}
		if before == "" {
			break
		}
		if err := waitDeleted(ctx, p.s.Client(), before, rev+1); err != nil &&
			!errors.Is(err, rpctypes.ErrCompacted) {
			return fail(err) // after a compaction the queue is read again
		}
	}
	if hdr, err = p.confirm(ctx); err != nil {
		return fail(err)
	}
	return hdr, nil
}

// confirm returns ErrSessionExpired if the session's key is gone. Each wait ends with it: a session
// without a key has no predecessors either, and those behind it do not wait for it.
func (p *place) confirm(ctx context.Context) (*pb.ResponseHeader, error) {
	resp, err := p.s.Client().Get(ctx, p.key)
	if err != nil {
		return nil, err
	}
	if len(resp.Kvs) == 0 || resp.Kvs[0].CreateRevision != p.rev {
		return nil, ErrSessionExpired
	}
	return resp.Header, nil
}

// predecessor returns the last key before the session's own in the queue, or "" if there is none,
// and the revision of this state. It skips other keys: a/b/1 is not in the queue a.
func (p *place) predecessor(ctx context.Context) (string, int64, error) {
	opts := []client.OpOption{
		client.WithPrefix(), client.WithMaxCreateRev(p.rev - 1),
		client.WithSort(client.SortByCreateRevision, client.SortDescend),
	}
	resp, err := p.s.Client().Get(ctx, p.pfx, append(opts, client.WithLimit(1))...)
	if err == nil && len(resp.Kvs) == 1 && p.foreign(resp.Kvs[0]) {
		resp, err = p.s.Client().Get(ctx, p.pfx, opts...)
	}
	if err != nil {
		return "", 0, err
	}
	for _, kv := range resp.Kvs {
		if !p.foreign(kv) {
			p.awaited = client.LeaseID(kv.Lease)
			return string(kv.Key), resp.Header.GetRevision(), nil
		}
	}
	return "", resp.Header.GetRevision(), nil
}

// head reads the first key of the queue. The response is empty if there is none.
func (p *place) head(ctx context.Context) (*client.GetResponse, error) {
	resp, err := p.s.Client().Get(ctx, p.pfx, client.WithFirstCreate()...)
	if err != nil || len(resp.Kvs) == 0 || !p.foreign(resp.Kvs[0]) {
		return resp, err
	}
	resp, err = p.s.Client().Get(ctx, p.pfx, client.WithPrefix(),
		client.WithSort(client.SortByCreateRevision, client.SortAscend))
	if err != nil {
		return nil, err
	}
	resp.Kvs = slices.DeleteFunc(resp.Kvs, p.foreign)
	resp.Kvs = resp.Kvs[:min(1, len(resp.Kvs))]
	resp.Count, resp.More = int64(len(resp.Kvs)), false
	return resp, nil
}

// foreign reports whether a key is not in the queue: it belongs to a nested queue, or it is other
// data. On etcd 3.7, reads with WithKeysOnly do not tell the lease.
func (p *place) foreign(kv *mvccpb.KeyValue) bool {
	return !keylayout.InQueue(p.pfx[:len(p.pfx)-1], string(kv.Key), kv.Lease,
		func() string { return string(kv.Value) })
}

// join counts the place in its session. If the session is still deleting the key of an earlier
// place, join waits for that.
func (p *place) join(ctx context.Context) error {
	for {
		p.s.mu.Lock()
		q := p.s.queues[p.key]
		if q == nil {
			q = &queued{}
			p.s.queues[p.key] = q
		}
		if q.free == nil {
			if !p.joined {
				p.joined = true
				q.places++
			}
			p.s.mu.Unlock()
			return nil
		}
		free := q.free
		p.s.mu.Unlock()
		select {
		case <-free:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// leave is the opposite of join.
func (p *place) leave() {
	p.rev, p.giving = -1, false
	if !p.joined {
		return
	}
	p.joined = false
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	q := p.s.queues[p.key]
	q.places--
	p.s.forget(p.key, q)
}

// forget removes an entry that is of no use any more. The caller holds s.mu.
func (s *Session) forget(key string, q *queued) {
	if q.places == 0 && q.free == nil && s.queues[key] == q {
		delete(s.queues, key)
	}
}

// commit repeats a transaction until there is an answer. It is for transactions that change nothing
// the second time.
func (p *place) commit(
	ctx context.Context, cmps []client.Cmp, then, otherwise []client.Op,
) (*client.TxnResponse, error) {
	for failures := 0; ; failures++ {
		resp, err := p.s.Client().Txn(ctx).If(cmps...).Then(then...).Else(otherwise...).Commit()
		if !client.OutcomeUnknown(err) || ctx.Err() != nil || p.s.Client().Ctx().Err() != nil {
			return resp, err
		}
		if clock.Sleep(ctx, clock.Backoff(firstRepeat, lastRepeat, failures)) != nil {
			return nil, err
		}
	}
}

// give removes the session from the queue. It deletes only the key that was put, and not a later
// key of the same session.
func (p *place) give(ctx context.Context) (*pb.ResponseHeader, error) {
	p.giving = true
	resp, err := p.commit(ctx, []client.Cmp{p.isMine()}, []client.Op{client.OpDelete(p.key)}, nil)
	if err != nil {
		return nil, err
	}
	p.leave()
	return resp.Header, nil
}

// abandon removes the session from the queue after a failed wait.
func (p *place) abandon() {
	p.deleteKey(p.isMine(), false)
	p.leave()
}

// deleteUnknownKey deletes the key that enter may have created without a response. It spares the
// key of an earlier call, and a key that another place of the session uses.
func (p *place) deleteUnknownKey() {
	p.deleteKey(client.Compare(client.CreateRevision(p.key), ">", max(p.rev, 0)), true)
}

// deleteKey deletes the session's key if a comparison holds. It does not use the caller's context,
// which may have ended. The session repeats the deletion until there is a response; otherwise the
// key could block the queue for as long as the session lives.
func (p *place) deleteKey(mine client.Cmp, unlessShared bool) {
	s := p.s
	s.mu.Lock()
	q := s.queues[p.key]
	if q == nil { // a resumed election
		q = &queued{}
	}
	if (unlessShared && q.places > 1) || q.free != nil {
		s.mu.Unlock()
		return
	}
	free := make(chan struct{})
	q.free = free
	deletion := *p
	remove := func() {
		ctx, cancel := s.untilTidied()
		defer cancel()
		_, _ = deletion.commit(ctx, []client.Cmp{mine}, []client.Op{client.OpDelete(deletion.key)},
			nil) // otherwise the key is deleted with its lease
		s.mu.Lock()
		defer s.mu.Unlock()
		q.free = nil
		s.forget(deletion.key, q)
		close(free)
	}
	ended := s.ended
	if !ended {
		s.tidying.Go(remove)
	}
	s.mu.Unlock()
	if ended {
		remove()
	}
	select {
	case <-free:
	case <-time.After(cleanupTimeout):
	}
}

// untilTidied returns a context that ends with the session, but has at least cleanupTimeout.
func (s *Session) untilTidied() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(s.Client().Ctx())
	began := time.Now()
	stop := context.AfterFunc(s.ctx, func() {
		select {
		case <-time.After(cleanupTimeout - time.Since(began)):
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() { stop(); cancel() }
}

// waitDeleted watches one key from rev on until it is deleted.
func waitDeleted(ctx context.Context, c *client.Client, key string, rev int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for resp := range c.Watch(ctx, key, client.WithRev(rev), client.WithFilterPut()) {
		if err := resp.Err(); err != nil {
			return err
		}
		for _, ev := range resp.Events {
			if ev.Type == client.EventTypeDelete {
				return nil
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return errors.New("lost watcher waiting for delete")
}
