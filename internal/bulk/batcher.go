package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/words"
)

// A txn of this size fits the default limits of a member. A larger write is sent alone.
const (
	txnOps   = 128
	txnBytes = 512 << 10
)

// Outcome counts what has become of the writes of a plan.
type Outcome struct {
	Written   int64
	Unsure    int64 // sent without a clear response, so they may be written
	Conflicts int64 // the key was not as the plan has seen it
	Expired   int64 // the lease has ended
	Denied    int64 // the lease also holds a key that the user may not write
	// KeptLeases counts the writes of an unguarded plan whose key has a lease.
	KeptLeases int64
	// Revisions are those of the writes. They take at most 16 bytes for each txn.
	Revisions Revisions
}

// batcher sends writes in order, in as few txns as the member accepts.
type batcher struct {
	Outcome
	kv      client.KV
	guarded bool
	isCairn bool // false if it is not known
	maxOps  int
	refused *Spool          // gets the keys of the conflicts; may be nil
	lost    map[string]bool // whether a key that another write needs has had a conflict
	pending []Write
	bytes   int
	// rejected counts the writes of the last txn, if it has certainly written nothing.
	rejected int64
	revision int64 // of the last response
	// keepsLeases is what an unguarded plan expects of the next keys: that they have leases. A txn
	// checks that. Neighbors are mostly alike, so it stays until a key proves it wrong.
	keepsLeases bool
}

func (b *batcher) add(ctx context.Context, w Write) error {
	if len(b.pending) >= b.maxOps || b.bytes+w.size() > txnBytes {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.pending, b.bytes = append(b.pending, w), b.bytes+w.size()
	return nil
}

func (b *batcher) flush(ctx context.Context) error {
	writes := b.pending
	b.pending, b.bytes = nil, 0
	return b.send(ctx, writes)
}

func (b *batcher) send(ctx context.Context, writes []Write) error {
	if i := slices.IndexFunc(writes, func(w Write) bool { return b.lost[w.Needs] }); i >= 0 {
		if err := b.conflict(writes[i]); err != nil {
			return err
		}
		return b.send(ctx, slices.Concat(writes[:i], writes[i+1:]))
	}
	n := len(writes)
	if n == 0 {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	resp, err := b.await(ctx, b.txn(writes))
	if err == nil {
		b.revision = resp.Txn().Header.GetRevision()
	}
	expired := errors.Is(err, rpctypes.ErrLeaseNotFound)
	tooMany := errors.Is(err, rpctypes.ErrTooManyOps)
	denied := errors.Is(err, rpctypes.ErrPermissionDenied) &&
		slices.ContainsFunc(writes, func(w Write) bool { return w.Lease != 0 })
	switch {
	case err == nil && resp.Txn().Succeeded:
		b.Written += int64(n)
		b.Revisions.Add(b.revision, b.revision)
		if b.keepsLeases {
			b.KeptLeases += int64(n)
		}
	case err == nil && !b.guarded && n > 1: // a read of only the keys has no leases in etcd 3.7
		return b.sendHalves(ctx, writes)
	case err == nil && !b.guarded:
		b.keepsLeases = !b.keepsLeases
		return b.send(ctx, writes)
	case err == nil:
		rest := unchanged(writes, resp.Txn())
		for _, w := range writes {
			if !slices.Contains(rest, w) {
				if err := b.conflict(w); err != nil {
					return err
				}
			}
		}
		return b.send(ctx, rest)
	case n > 1 && (expired || denied || tooMany || tooLarge(err) ||
		errors.Is(err, rpctypes.ErrDuplicateKey)):
		if tooMany {
			b.maxOps = n / 2
		}
		return b.sendHalves(ctx, writes)
	case expired:
		b.Expired++
		b.lose(writes[0])
	case denied:
		b.Denied++
		b.lose(writes[0])
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return cmp.Or(findForbidden(ctx, b.kv, writes...), err)
	default:
		if b.refuses(ctx, err, writes) {
			b.rejected = int64(n)
		} else {
			b.Unsure = int64(n)
		}
		return fmt.Errorf("write %s from %q on: %w", words.Counted(int64(n), "key"), writes[0].Key, err)
	}
	return nil
}

func (b *batcher) sendHalves(ctx context.Context, writes []Write) error {
	if err := b.send(ctx, writes[:len(writes)/2]); err != nil {
		return err
	}
	return b.send(ctx, writes[len(writes)/2:])
}

// lastResponse is how long an interrupted plan waits for the txn that is on its way.
const lastResponse = 5 * time.Second

// await sends a txn. An interruption does not cancel it at once: its outcome would be unknown.
func (b *batcher) await(ctx context.Context, txn client.Op) (client.OpResponse, error) {
	call, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		_ = clock.Sleep(call, lastResponse)
		cancel()
	})
	defer stop()
	return b.kv.Do(call, txn)
}

// refuses reports whether an error proves that a txn has written nothing.
func (b *batcher) refuses(ctx context.Context, err error, writes []Write) bool {
	if errors.Is(err, rpctypes.ErrNoSpace) {
		// An etcd gives this error also for a txn that it has applied, if that fills its database.
		return b.isCairn || b.areUnwritten(ctx, writes)
	}
	return tooLarge(err) || !client.OutcomeUnknown(err)
}

// areUnwritten reports whether no key shows the writes of a txn that has ended. It sends no txn,
// which a full etcd may refuse, too.
func (b *batcher) areUnwritten(ctx context.Context, writes []Write) bool {
	for _, w := range writes {
		resp, err := b.kv.Do(ctx, client.OpGet(w.Key, client.WithKeysOnly()))
		if err != nil {
			return false
		}
		kvs := resp.Get().Kvs
		if (len(kvs) == 0 && w.Delete) || (len(kvs) > 0 && kvs[0].ModRevision > b.revision) {
			return false
		}
	}
	return true
}

// findForbidden names the first key that the user may not write, which an etcd does not tell. Its
// writes are in a branch that never runs.
func findForbidden(ctx context.Context, kv client.KV, writes ...Write) error {
	for _, w := range writes {
		_, err := kv.Do(ctx, client.OpTxn(nil, nil, []client.Op{client.OpDelete(w.Key)}))
		if errors.Is(err, rpctypes.ErrPermissionDenied) {
			return fmt.Errorf("%w: this user may not write %q. One of its roles needs the "+
				"permission readwrite for that key", err, w.Key)
		}
		if err != nil {
			break
		}
	}
	return nil
}

// lose keeps back the writes that need one which is left out.
func (b *batcher) lose(w Write) {
	if _, needed := b.lost[w.Key]; needed {
		b.lost[w.Key] = true
	}
}

// conflict records a write that is left out.
func (b *batcher) conflict(w Write) error {
	b.lose(w)
	if b.Conflicts++; b.refused == nil {
		return nil
	}
	return b.refused.Add(Write{Key: w.Key})
}

// txn returns a txn that does all writes or none. If several fail, it reads which keys differ.
func (b *batcher) txn(writes []Write) client.Op {
	var compares []client.Cmp
	var ops, reads []client.Op
	for _, w := range writes {
		op := w.op()
		switch {
		case b.guarded:
			compares = append(compares, client.Compare(client.ModRevision(w.Key), "=", w.Seen))
		case b.keepsLeases:
			op = client.OpPut(w.Key, w.Value, client.WithIgnoreLease())
			compares = append(compares, client.Compare(client.LeaseValue(w.Key), "!=", 0))
		default:
			compares = append(compares, client.Compare(client.LeaseValue(w.Key), "=", 0))
		}
		ops = append(ops, op)
		if b.guarded && len(writes) > 1 {
			reads = append(reads, client.OpGet(w.Key, client.WithKeysOnly()))
		}
	}
	return client.OpTxn(compares, ops, reads)
}

// unchanged returns the writes of a failed txn that were not the cause.
func unchanged(writes []Write, failed *client.TxnResponse) (rest []Write) {
	for i, r := range failed.Responses {
		now := int64(0)
		if kvs := r.GetResponseRange().GetKvs(); len(kvs) > 0 {
			now = kvs[0].ModRevision
		}
		if now == writes[i].Seen {
			rest = append(rest, writes[i])
		}
	}
	return rest
}

// tooLarge reports whether the member, or gRPC before it, has refused the size of a request.
func tooLarge(err error) bool {
	return errors.Is(err, rpctypes.ErrRequestTooLarge) ||
		err != nil && strings.Contains(err.Error(), "message larger than max")
}
