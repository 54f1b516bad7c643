package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// These errors of a Change have written nothing, or only earlier parts.
var (
	ErrChanged    = errors.New("somebody has changed the prefix meanwhile")
	ErrNeedsParts = errors.New("does not fit into one request")
)

// Change is writes to one prefix that happen in one revision, and only if the prefix is still as it
// was read. Unlike a Plan, it stays in memory. Its writes have no lease.
type Change struct {
	Prefix   string
	Revision int64 // at which the prefix was read
	Writes   []Write
	IsCairn  bool // the server is known to be no etcd

	kept      []string // keys that exist, and get no write
	keptBytes int
}

const (
	// fanOut is the number of operations in one txn of a tree. The numbers of all levels add up to
	// what --max-txn-ops limits, so a small one carries most: 4,096 writes count as 32.
	fanOut = 8
	// opBytes is at least what the encoding adds to a write or a compare.
	opBytes = 16
	// partBytes is the size of a part that fits the default limit of a member.
	partBytes = 1 << 20
)

// Keep names a key whose deletion also counts as a change of the prefix. Each one needs room in the
// request. Where that is lacking, the result is that of a deletion right after the change.
func (c *Change) Keep(key string) {
	c.keptBytes += len(key) + opBytes
	if c.keptBytes <= partBytes {
		c.kept = append(c.kept, key)
	}
}

// Size returns about the bytes of the smallest request that has the whole change.
func (c *Change) Size() (bytes int64) {
	for _, w := range c.Writes {
		bytes += int64(w.sizeInChange())
	}
	return bytes
}

func (w Write) sizeInChange() int {
	if w.Seen == 0 {
		return len(w.Key) + len(w.Value) + opBytes
	}
	return w.size() + 2*opBytes
}

// Run sends the change. With inParts, one that is too large for a request takes several. They have
// the mark of an apply, unless the context has another one.
func (c *Change) Run(ctx context.Context, cl *client.Client, inParts bool) (Outcome, error) {
	ctx = changemark.Begin(ctx, changemark.Apply)
	if err := c.checkPermission(ctx, cl); err != nil {
		return Outcome{}, err
	}
	s := &changeSender{batcher{kv: cl, isCairn: c.IsCairn, revision: c.Revision}, c.Prefix}
	err := s.sendGuarded(ctx, c.Writes, c.kept)
	if exceedsLimit(err) && len(c.kept) > 0 {
		err = s.sendGuarded(ctx, c.Writes, nil)
	}
	if !exceedsLimit(err) {
		return s.Outcome, err
	}
	// Parts cannot help a value that is too large by itself.
	largest := slices.MaxFunc(c.Writes, func(a, b Write) int { return a.size() - b.size() })
	if err := (&Plan{Client: cl, guarded: true, largest: largest}).CheckLargest(ctx); err != nil {
		return s.Outcome, err
	}
	if !inParts {
		limit := "--max-request-bytes"
		if errors.Is(err, rpctypes.ErrTooManyOps) {
			limit = "--max-txn-ops"
		}
		return s.Outcome, fmt.Errorf("the change has %s and %s, and %w because of %s",
			words.Counted(int64(len(c.Writes)), "write"), words.Size(c.Size()), ErrNeedsParts,
			limit)
	}
	err = s.sendInParts(ctx, deletionsLast(c.Writes), min(partBytes, int(c.Size()/2)))
	return s.Outcome, err
}

// checkPermission asks before the write, because an older etcd does not check the permissions of
// nested txns. The deletion is in a branch that never runs.
func (c *Change) checkPermission(ctx context.Context, kv client.KV) error {
	if c.IsCairn {
		return nil
	}
	all := client.OpDelete(c.Prefix, client.WithPrefix())
	_, err := kv.Do(ctx, client.OpTxn(nil, nil, []client.Op{all}))
	if errors.Is(err, rpctypes.ErrPermissionDenied) { // a part of the prefix may be enough
		return findForbidden(ctx, kv, c.Writes...)
	}
	return err
}

func exceedsLimit(err error) bool { return tooLarge(err) || errors.Is(err, rpctypes.ErrTooManyOps) }

// deletionsLast keeps a renamed key from being missing between two parts.
func deletionsLast(writes []Write) []Write {
	puts := slices.DeleteFunc(slices.Clone(writes), func(w Write) bool { return w.Delete })
	return append(puts, slices.DeleteFunc(slices.Clone(writes), func(w Write) bool {
		return !w.Delete
	})...)
}

// changeSender writes only while no key of the prefix is newer than the revision of its batcher.
type changeSender struct {
	batcher
	prefix string
}

func (s *changeSender) sendInParts(ctx context.Context, writes []Write, maxBytes int) error {
	for len(writes) > 0 {
		n, bytes := 1, writes[0].sizeInChange()
		for ; n < len(writes) && bytes+writes[n].sizeInChange() <= maxBytes; n++ {
			bytes += writes[n].sizeInChange()
		}
		switch err := s.sendGuarded(ctx, writes[:n], nil); {
		case exceedsLimit(err) && n > 1:
			maxBytes = bytes / 2
		case err != nil:
			return err
		default:
			writes = writes[n:]
		}
	}
	return nil
}

// sendGuarded sends one request.
func (s *changeSender) sendGuarded(ctx context.Context, writes []Write, kept []string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	resp, err := s.await(ctx, s.guardedTxn(writes, kept))
	switch {
	case err == nil && resp.Txn().Succeeded:
		s.revision = resp.Txn().Header.GetRevision()
		s.Revisions.Add(s.revision, s.revision)
		s.Written += int64(len(writes))
	case err == nil || errors.Is(err, rpctypes.ErrFutureRev):
		return ErrChanged
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return cmp.Or(findForbidden(ctx, s.kv, writes...), err)
	case !s.refuses(ctx, err, writes):
		s.Unsure = int64(len(writes))
	}
	return err
}

// guardedTxn returns a txn that does all writes or none.
//
// One compare of the whole prefix notices each put. It cannot see a deletion, so each key that must
// exist has a compare, too. These are too many for the top, and a nested txn whose compare fails
// does not stop the others. So it reads a future revision then: a member checks the reads of the
// chosen branches before the first write, and refuses the whole request.
func (s *changeSender) guardedTxn(writes []Write, kept []string) client.Op {
	existing := slices.Clone(kept)
	for _, w := range writes {
		if w.Seen != 0 {
			existing = append(existing, w.Key)
		}
	}
	var ops []client.Op
	for keys := range slices.Chunk(existing, fanOut) {
		var compares []client.Cmp
		for _, key := range keys {
			compares = append(compares, client.Compare(client.Version(key), ">", 0))
		}
		abort := client.OpGet(keys[0], client.WithRev(math.MaxInt64))
		ops = append(ops, client.OpTxn(compares, nil, []client.Op{abort}))
	}
	// etcd 3.5 does not count nested puts, and would take them with a full database. One at the top
	// makes it check.
	var top []client.Op
	for _, w := range writes {
		if top == nil && !w.Delete {
			top = append(top, w.op())
		} else {
			ops = append(ops, w.op())
		}
	}
	for len(ops) > fanOut {
		var parents []client.Op
		for children := range slices.Chunk(ops, fanOut) {
			parents = append(parents, client.OpTxn(nil, children, nil))
		}
		ops = parents
	}
	all := client.OpGet(s.prefix, client.WithPrefix())
	noPut := client.Compare(client.ModRevision(string(all.KeyBytes())), "<", s.revision+1).
		WithRange(string(all.RangeBytes()))
	return client.OpTxn([]client.Cmp{noPut}, append(top, ops...), nil)
}
