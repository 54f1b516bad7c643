package access

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rates holds users and prefixes to their limits of operations per second. Each member counts the
// requests that it gets. There are at most two token buckets for each rule.
type rates struct {
	mu     sync.Mutex // guards changes of latest
	latest atomic.Pointer[buckets]
}

// buckets are the token buckets of one set of rules.
type buckets struct {
	set    *limits.Set
	byRule map[*limits.Rule]*bucket
}

// bucket has the limiters of one rule, nil where there is no limit.
type bucket struct {
	writes *rate.Limiter
	reads  *rate.Limiter
}

func newBucket(r *limits.Rule) *bucket {
	b := &bucket{}
	if r.WritesPerSecond > 0 {
		b.writes = rate.NewLimiter(rate.Limit(r.WritesPerSecond), int(r.WriteBurst))
	}
	if r.ReadsPerSecond > 0 {
		b.reads = rate.NewLimiter(rate.Limit(r.ReadsPerSecond), int(r.ReadBurst))
	}
	return b
}

// buckets returns the token buckets of the present rules. Rules that have not changed keep theirs.
func (t *rates) buckets(set *limits.Set) *buckets {
	if b := t.latest.Load(); b != nil && b.set == set {
		return b
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.latest.Load()
	if old != nil && old.set == set {
		return old
	}
	b := &buckets{set: set, byRule: map[*limits.Rule]*bucket{}}
	for r := range set.All() {
		if old != nil && old.byRule[r] != nil {
			b.byRule[r] = old.byRule[r]
		} else {
			b.byRule[r] = newBucket(r)
		}
	}
	t.latest.Store(b)
	return b
}

// Cost is what a request counts for: its writes and reads, altogether and for each rule of a
// prefix.
type Cost struct {
	set    *limits.Set
	writes int
	reads  int
	rules  []ruleCost
	// seen, if it is set, is called for each operation instead of counting it.
	seen func(r wire.Range, write bool, size int64)
	// of rules; only for transactions, which may touch a prefix more than once
	index map[*limits.Rule]int
}

type ruleCost struct {
	rule   *limits.Rule
	writes int
	reads  int
}

// sizeUnknown is the size of an operation that does not tell how many bytes it leaves in its range.
const sizeUnknown = -1

// Write counts one write of a range of keys.
func (c *Cost) Write(r wire.Range) { c.add(r, 1, 0, sizeUnknown) }

// Put counts one put.
func (c *Cost) Put(p *wire.PutRequest) {
	size := int64(len(p.Key) + len(p.Value))
	if p.IgnoreValue {
		size = sizeUnknown
	}
	c.add(wire.One(wire.BytesString(p.Key)), 1, 0, size)
}

// Delete counts one deletion of a range of keys.
func (c *Cost) Delete(r wire.Range) { c.add(r, 1, 0, 0) }

// Read counts one read of a range of keys.
func (c *Cost) Read(r wire.Range) { c.add(r, 0, 1, sizeUnknown) }

// WriteLease counts one write of something that has no key of the v3 API. It counts for the user
// alone.
func (c *Cost) WriteLease() { c.writes++ }

func (c *Cost) add(r wire.Range, writes, reads int, size int64) {
	if c.seen != nil {
		c.seen(r, writes > 0, size)
		return
	}
	c.writes += writes
	c.reads += reads
	c.set.Touching(r, func(rule *limits.Rule) {
		if c.index == nil {
			c.rules = append(c.rules, ruleCost{rule, writes, reads})
			return
		}
		i, ok := c.index[rule]
		if !ok {
			i = len(c.rules)
			c.index[rule], c.rules = i, append(c.rules, ruleCost{rule: rule})
		}
		c.rules[i].writes += writes
		c.rules[i].reads += reads
	})
}

// Txn counts the operations of both branches, whichever runs.
func (c *Cost) Txn(t *wire.TxnRequest) {
	if c.index == nil {
		c.index = map[*limits.Rule]int{}
	}
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		for _, op := range branch {
			switch {
			case op.Put != nil:
				c.Put(op.Put)
			case op.Delete != nil:
				c.Delete(wire.ParseRange(op.Delete.Key, op.Delete.End))
			case op.Range != nil:
				c.Read(wire.ParseRange(op.Range.Key, op.Range.End))
			case op.Txn != nil:
				c.Txn(op.Txn)
			}
		}
	}
}

// Allow returns a *limits.Exceeded if the request would exceed a limit of operations per second.
// count adds what the request does to its cost; it is not called while there are no limits.
func (g *GRPC) Allow(ctx context.Context, count func(*Cost)) error {
	set := g.View().Limits
	if set == nil {
		return nil
	}
	id, err := g.Identify(ctx)
	if err != nil {
		return err
	}
	return g.Users.rates.allow(set, id.User, count)
}

// allow charges a request to its user and to the prefixes that it touches.
func (t *rates) allow(set *limits.Set, user string, count func(*Cost)) error {
	b := t.buckets(set)
	c := Cost{set: set}
	count(&c)
	if c.writes == 0 && c.reads == 0 {
		c.reads = 1 // a transaction without operations
	}
	now := time.Now()
	if r := set.User(user); r != nil {
		if err := b.take(now, ruleCost{r, c.writes, c.reads}); err != nil {
			return err
		}
	}
	for _, x := range c.rules {
		if err := b.take(now, x); err != nil {
			return err
		}
	}
	return nil
}

// take takes the tokens of a request. A request that costs more than the burst takes the whole
// burst.
func (b *buckets) take(now time.Time, x ruleCost) error {
	of := b.byRule[x.rule]
	if n := x.writes; n > 0 && of.writes != nil &&
		!of.writes.AllowN(now, min(n, of.writes.Burst())) {
		return &limits.Exceeded{Rule: x.rule, What: limits.Writes}
	}
	if n := x.reads; n > 0 && of.reads != nil && !of.reads.AllowN(now, min(n, of.reads.Burst())) {
		return &limits.Exceeded{Rule: x.rule, What: limits.Reads}
	}
	return nil
}
