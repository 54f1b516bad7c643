// Package leasing serves repeated reads of a key from memory, and they are still linearizable.
//
// The first read of a key takes ownership of it: a key below a prefix that all clients share,
// attached to a lease. While a client owns a key, others do not write it. Who wants to write sets
// the ownership key to "REVOKE" and waits until the owner has deleted it. So this package is for
// keys that few clients read and that rarely change; Table.Cache copies many keys, and its reads
// may be a little old.
//
// All clients that write the keys must use this package with the same prefix, or that of etcd.
//
// A key with a lease is always read from the server, because its expiry asks no owner. For the same
// reason, do not delete an ownership key or revoke its lease: the owner serves the old value until
// its watch tells it.
package leasing

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	revoke = "REVOKE"
	// rest is how long a key is left alone after its owner had to give it up.
	rest = 2 * time.Second
	// mostRests limits the memory for that.
	mostRests = 10_000
	retry     = time.Second
	// closeWithin limits the wait for a server at the end. Without one, the lease expires.
	closeWithin = 2 * time.Second
)

// kv is the KV of one client.
type kv struct {
	client.KV // without leases
	c         *client.Client
	prefix    string
	opts      []concurrency.SessionOption
	ctx       context.Context // ends with the function that closes
	cancel    context.CancelFunc
	ended     sync.WaitGroup
	ready     chan error // the result of the first session

	mu      sync.Mutex
	session *concurrency.Session // nil while there is none
	owned   map[string]*entry
	newest  *pb.ResponseHeader   // of the values: all of them still hold at its revision
	rests   map[string]time.Time // keys that were revoked, and when
}

// entry is a key that this client owns, or is about to own. kv.mu guards it.
type entry struct {
	rev     int64               // create revision of the ownership key, 0 before it exists
	value   *client.GetResponse // nil during a write, and if the key has to be read again
	writers int                 // writes of this client that are under way
	writes  int                 // writes of this client that have begun so far
	endedAt int64               // an ownership that has begun before this revision has ended
}

// NewKV returns a KV that owns the keys it reads, below the prefix pfx, and a function that closes
// it.
func NewKV(
	c *client.Client, pfx string, opts ...concurrency.SessionOption,
) (client.KV, func(), error) {
	k := &kv{KV: c.KV, c: c, prefix: pfx, opts: opts, ready: make(chan error, 1),
		owned: map[string]*entry{}, rests: map[string]time.Time{}}
	k.ctx, k.cancel = context.WithCancel(c.Ctx())
	k.ended.Go(k.keepSession)
	if err := <-k.ready; err != nil {
		k.close()
		return nil, nil, err
	}
	return k, k.close, nil
}

func (k *kv) close() {
	k.cancel()
	k.ended.Wait()
}

// keepSession has a session at all times, and a watch for the keys that others want.
func (k *kv) keepSession() {
	first := true
	for k.ctx.Err() == nil {
		s, err := concurrency.NewSession(k.c, append([]concurrency.SessionOption{
			concurrency.WithStartContext(k.ctx)}, k.opts...)...)
		if err == nil {
			err = k.serve(s, first)
			k.endSession(s)
		}
		if first && err != nil {
			k.ready <- err
			return
		}
		first = false
		select {
		case <-time.After(retry):
		case <-k.ctx.Done():
		}
	}
}

// endSession frees all keys. Session.Close would keep close waiting for a whole TTL if no server
// answers.
func (k *kv) endSession(s *concurrency.Session) {
	s.Orphan()
	if _, err := k.c.Revoke(k.ctx, s.Lease()); err == nil || k.ctx.Err() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(k.c.Ctx(), closeWithin)
	defer cancel()
	_, _ = k.c.Revoke(ctx, s.Lease())
}

// serve owns keys with a session until that ends, or until the watch does. It returns an error if
// it could not begin.
func (k *kv) serve(s *concurrency.Session, first bool) error {
	ctx, cancel := context.WithCancel(k.ctx)
	defer cancel()
	now, err := k.KV.Get(ctx, k.prefix, client.WithPrefix(), client.WithCountOnly())
	if err != nil {
		return err
	}
	wanted := k.c.Watch(ctx, k.prefix, client.WithPrefix(),
		client.WithRev(now.Header.Revision+1))
	k.mu.Lock()
	k.session = s
	k.mu.Unlock()
	if first {
		k.ready <- nil
	}
	defer k.forget()
	for {
		select {
		case resp, ok := <-wanted:
			if !ok || resp.Err() != nil {
				return nil
			}
			for _, ev := range resp.Events {
				k.react(ev, s.Lease())
			}
		case <-s.Done():
			return nil
		case <-k.ctx.Done():
			return nil
		}
	}
}

// react handles the change of an ownership key.
func (k *kv) react(ev *client.Event, lease client.LeaseID) {
	key := strings.TrimPrefix(string(ev.Kv.Key), k.prefix)
	switch {
	case ev.Type == client.EventTypeDelete:
		k.drop(key, ev.Kv.ModRevision) // others may write the key now
	case string(ev.Kv.Value) == revoke && client.LeaseID(ev.Kv.Lease) == lease:
		// The lease decides, not the entry: a read without a response may have taken the key.
		k.drop(key, ev.Kv.ModRevision)
		k.ended.Go(func() { k.free(key, ev.Kv.CreateRevision) })
	}
}

// forget ends the ownership of all keys.
func (k *kv) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.session = nil
	k.newest = nil
	clear(k.owned)
}

// drop stops serving a key whose ownership has begun before a revision. It returns the create
// revision of the ownership key, or 0 if it has dropped no key.
func (k *kv) drop(key string, before int64) (rev int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.owned[key]
	if e == nil {
		return 0
	}
	e.endedAt = max(e.endedAt, before)
	if e.rev == 0 || e.rev >= before { // with 0, the read that takes the key looks at endedAt
		return 0
	}
	delete(k.owned, key)
	if len(k.rests) >= mostRests {
		clear(k.rests)
	}
	k.rests[key] = time.Now()
	return e.rev
}

// give frees a key for somebody who wants to write it.
func (k *kv) give(key string) {
	if rev := k.drop(key, math.MaxInt64); rev > 0 {
		k.ended.Go(func() { k.free(key, rev) })
	}
}

// free deletes an ownership key, and repeats that after each error that may pass.
func (k *kv) free(key string, rev int64) {
	name := k.prefix + key
	for k.ctx.Err() == nil {
		_, err := k.KV.Txn(k.ctx).If(client.Compare(client.CreateRevision(name), "=", rev)).
			Then(client.OpDelete(name)).Commit()
		if !session.Transient(k.c, err) {
			return
		}
		select {
		case <-time.After(retry / 10):
		case <-k.ctx.Done():
		}
	}
}

func (k *kv) Get(
	ctx context.Context, key string, opts ...client.OpOption,
) (*client.GetResponse, error) {
	r, err := k.Do(ctx, client.OpGet(key, opts...))
	return r.Get(), err
}

func (k *kv) Put(
	ctx context.Context, key, val string, opts ...client.OpOption,
) (*client.PutResponse, error) {
	r, err := k.Do(ctx, client.OpPut(key, val, opts...))
	return r.Put(), err
}

func (k *kv) Delete(
	ctx context.Context, key string, opts ...client.OpOption,
) (*client.DeleteResponse, error) {
	r, err := k.Do(ctx, client.OpDelete(key, opts...))
	return r.Del(), err
}

func (k *kv) Txn(ctx context.Context) client.Txn { return client.NewTxn(ctx, k.Do) }

func (k *kv) Do(ctx context.Context, op client.Op) (client.OpResponse, error) {
	if r, ok := k.fromMemory(op); ok {
		return r, nil
	}
	switch {
	case !op.IsGet():
		return k.write(ctx, op)
	case !single(op), op.IsSerializable(): // to take a key needs a quorum, and such a read does not
		return k.KV.Do(ctx, op)
	}
	value, err := k.read(ctx, string(op.KeyBytes()))
	if err != nil {
		return client.OpResponse{}, err
	}
	return withOptions(value, op).OpResponse(), nil
}

// fromMemory answers a read, or a transaction that only reads, if this client has all its keys.
func (k *kv) fromMemory(op client.Op) (_ client.OpResponse, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.mayServe() {
		return client.OpResponse{}, false
	}
	if value := k.cached(string(op.KeyBytes())); value != nil && single(op) {
		return withOptions(value, op).OpResponse(), true
	}
	if op.IsTxn() && k.newest != nil {
		if resp := memory(k.cached).run(op); resp != nil {
			resp.Header = proto.CloneOf(k.newest)
			return (*client.TxnResponse)(resp).OpResponse(), true
		}
	}
	return client.OpResponse{}, false
}

// keep stores the value of a key, which may be nil. The caller holds k.mu.
func (k *kv) keep(e *entry, value *client.GetResponse) {
	e.value = value
	if value != nil && value.Header.GetRevision() > k.newest.GetRevision() {
		k.newest = value.Header
	}
}

// cached returns nil if only the server knows the value of a key. The caller holds k.mu.
func (k *kv) cached(key string) *client.GetResponse {
	if e := k.owned[key]; e != nil {
		return e.value
	}
	return nil
}

// mayServe reports whether the lease certainly lives. The caller holds k.mu.
func (k *kv) mayServe() bool {
	return k.session != nil && time.Now().Before(k.session.ValidUntil())
}

// read returns the value of a key, and takes the key if it can. Nobody may change the result.
func (k *kv) read(ctx context.Context, key string) (*client.GetResponse, error) {
	k.mu.Lock()
	e := k.owned[key]
	if !k.mayServe() || e != nil && (e.rev == 0 || e.writers > 0) ||
		time.Since(k.rests[key]) < rest {
		k.mu.Unlock()
		return k.KV.Get(ctx, key)
	}
	delete(k.rests, key)
	if e == nil {
		e = &entry{}
		k.owned[key] = e
	}
	lease, rev, writes := k.session.Lease(), e.rev, e.writes
	k.mu.Unlock()

	name := k.prefix + key
	take := client.OpPut(name, "", client.WithLease(lease))
	if rev > 0 {
		take = client.OpGet(name) // it is ours already
	}
	resp, err := k.KV.Txn(ctx).
		If(client.Compare(client.CreateRevision(name), "=", rev),
			client.Compare(client.LeaseValue(key), "=", client.NoLease)).
		Then(take, client.OpGet(key)).Else(client.OpGet(name), client.OpGet(key)).Commit()
	if err != nil {
		k.abort(key, e)
		if client.OutcomeUnknown(err) && ctx.Err() == nil {
			return k.KV.Get(ctx, key) // the caller has only asked for a read
		}
		return nil, err
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	current := k.owned[key] == e
	value := whole(resp, 1)
	if rev == 0 {
		rev = resp.Header.Revision
	}
	if resp.Succeeded && current && e.endedAt <= rev {
		e.rev = rev
		if e.writes == writes { // otherwise the value may be old
			k.keep(e, value)
		}
		return value, nil
	}

	// This client does not serve the key, so nobody must wait for it.
	if current {
		delete(k.owned, key)
	}
	if resp.Succeeded {
		k.ended.Go(func() { k.free(key, rev) })
	} else if owner := whole(resp, 0).Kvs; current && len(owner) > 0 &&
		client.LeaseID(owner[0].Lease) == lease {
		k.ended.Go(func() { k.free(key, owner[0].CreateRevision) })
	}
	return value, nil
}

// abort removes the entry of a read that has failed to take a key. If the key is ours all the same,
// the next read frees it, and so does the request of a writer.
func (k *kv) abort(key string, e *entry) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.owned[key] == e && e.rev == 0 {
		delete(k.owned, key)
	}
}

// whole returns a read of a transaction as a response of its own.
func whole(resp *client.TxnResponse, i int) *client.GetResponse {
	r := resp.Responses[i].GetResponseRange()
	r.Header = resp.Header
	return (*client.GetResponse)(r)
}

// clone returns a response that the caller may change.
func clone(r *client.GetResponse) *client.GetResponse {
	return (*client.GetResponse)(proto.CloneOf((*pb.RangeResponse)(r)))
}
