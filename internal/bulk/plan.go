// Package bulk plans, sorts and sends any number of writes, within a bound on memory.
package bulk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Write is one put or deletion of a plan.
type Write struct {
	Key    string
	Value  string
	Lease  int64
	Delete bool
	// Seen is the revision of the last change that the key must still have; 0 for "no such key".
	Seen int64
	// Created is the revision that has created the key. Older keys are written first.
	Created int64
	MayEnd  bool // it is no failure if the key is gone afterwards
	// Harmless marks a past change that does not keep an earlier one from being taken back.
	Harmless bool
	// Needs is a key that the plan writes earlier. A conflict of that one counts for this one, too.
	Needs string
	Sum   uint64 // stands for the value in a spool that needs none
}

func (w Write) size() int { return 2*len(w.Key) + len(w.Value) } // the compare has the key, too

func (w Write) op() client.Op {
	if w.Delete {
		return client.OpDelete(w.Key)
	}
	return client.OpPut(w.Key, w.Value, client.WithLease(client.LeaseID(w.Lease)))
}

// Plan collects all writes of a command before the first one is sent. So an error in the input
// changes nothing, and a compaction cannot take the old values away half-way.
type Plan struct {
	Client  client.KV
	guarded bool                    // each write checks Seen; else it keeps the lease of its key
	access  *inspectpb.AccessAnswer // nil if the server does not tell
	Count   int64
	largest Write
	checked int64  // the revision of the cluster at CheckLargest
	Again   string // the command that does the rest; empty if it is the same one
	writes  Spool
	Refused *Spool          // see batcher
	lost    map[string]bool // see batcher

	NewProgress func(format string) Progress // may be nil
}

// Progress shows a number that grows.
type Progress interface {
	Set(int64)
	Clear()
}

// NewPlan returns an empty plan.
func NewPlan(c client.KV, access *inspectpb.AccessAnswer, guarded bool) *Plan {
	return &Plan{Client: c, access: access, guarded: guarded, writes: Spool{Order: byCreation},
		lost: map[string]bool{}}
}

func (p *Plan) Add(w Write) error {
	covers := func(i *inspectpb.Interval) bool {
		return wire.ParseRange(i.Key, i.RangeEnd).Contains(w.Key)
	}
	switch {
	case p.access == nil:
	case !slices.ContainsFunc(p.access.Writable, covers):
		return fmt.Errorf("%w: this user may not write %q", rpctypes.ErrPermissionDenied, w.Key)
	case !slices.ContainsFunc(p.access.Readable, covers):
		return fmt.Errorf("%w: this user may not read %q, to see whether it exists, or has a lease",
			rpctypes.ErrPermissionDenied, w.Key)
	}
	if p.Count++; w.Needs != "" {
		p.lost[w.Needs] = false
	}
	if w.size() > p.largest.size() {
		p.largest = w
	}
	return p.writes.Add(w)
}

func (p *Plan) Close() { p.writes.Close() }

// CheckLargest sends the largest write in a branch that never runs. A member checks size and
// permissions of both branches.
func (p *Plan) CheckLargest(ctx context.Context) error {
	w, ops := p.largest, []client.Op{p.largest.op()}
	never := client.Compare(client.ModRevision(w.Key), "<", 0)
	resp, err := p.Client.Do(ctx, client.OpTxn([]client.Cmp{never}, ops, nil))
	if err == nil {
		p.checked = resp.Txn().Header.GetRevision()
	}
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		if named := findForbidden(ctx, p.Client, w); named != nil || w.Lease != 0 {
			return named // the batcher leaves out a key whose lease is forbidden
		}
	}
	if tooLarge(err) {
		return fmt.Errorf("%w: the value of %q has %s. Raise --max-request-bytes of the members",
			err, w.Key, words.Size(int64(len(w.Value))))
	}
	return err
}

// CheckPermission tries one key of the plan, if the server does not tell what the user may write.
func (p *Plan) CheckPermission(ctx context.Context) error {
	if p.access != nil {
		return nil // Add has checked each key
	}
	return findForbidden(ctx, p.Client, p.largest)
}

// Run sends the writes. An error says how far it has come.
func (p *Plan) Run(ctx context.Context) (Outcome, error) {
	if p.Count == 0 {
		return Outcome{}, nil
	}
	if err := p.CheckLargest(ctx); err != nil {
		return Outcome{}, NothingWritten(err)
	}
	b := &batcher{kv: p.Client, guarded: p.guarded, maxOps: txnOps, refused: p.Refused,
		lost: p.lost, isCairn: p.access != nil, revision: p.checked}
	if err := p.send(ctx, b); err != nil {
		next := "The same command does the rest"
		if p.Again != "" {
			next = "This does the rest: " + p.Again
		}
		if b.Unsure > 0 {
			next = fmt.Sprintf("%d more may have happened, which makes %d. %s", b.Unsure,
				b.Written+b.Unsure, next)
		}
		if b.rejected > 0 {
			next = fmt.Sprintf("The cluster has refused the next %d. Remove the cause first. %s",
				b.rejected, next)
		}
		// The cause comes last, because a caller may add to it.
		return b.Outcome, fmt.Errorf("the writes are incomplete\nStopped after %d of %s. %s\n"+
			"Cause: %w", b.Written, words.Counted(p.Count, "write"), next, err)
	}
	return b.Outcome, nil
}

func (p *Plan) send(ctx context.Context, b *batcher) error {
	show := func(int64) {}
	if p.NewProgress != nil {
		progress := p.NewProgress("writing: %s of " + words.Counted(p.Count, "key"))
		defer progress.Clear()
		show = progress.Set
	}
	if err := p.writes.Each(func(w Write) error {
		show(b.Written)
		return b.add(ctx, w)
	}); err != nil {
		return err
	}
	return b.flush(ctx)
}

func NothingWritten(err error) error { return errors.Join(err, errors.New("nothing was written")) }
