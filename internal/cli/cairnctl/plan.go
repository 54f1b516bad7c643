package cairnctl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/wire"
)

// write is one put or deletion of a plan.
type write struct {
	Key    string
	Value  string
	Lease  int64
	Delete bool
	// Seen is the revision of the last change that the key must still have; 0 for "no such key".
	Seen int64
	// Created is the revision that has created the key. Older keys are written first.
	Created int64
	MayEnd  bool // it is no failure if the key is gone afterwards
}

func (w write) size() int { return 2*len(w.Key) + len(w.Value) } // the compare has the key, too

func (w write) op() client.Op {
	if w.Delete {
		return client.OpDelete(w.Key)
	}
	return client.OpPut(w.Key, w.Value, client.WithLease(client.LeaseID(w.Lease)))
}

// plan collects all writes of a command before the first one is sent. So an error in the input
// changes nothing, and a compaction cannot take the old values away half-way.
type plan struct {
	app     *app
	client  *client.Client
	guarded bool                    // each write checks Seen
	access  *inspectpb.AccessAnswer // nil if the server does not tell
	count   int64
	largest write
	again   string // the command that does the rest; empty if it is the same one
	writes  spool
	refused *spool // see batcher
}

func (a *app) newPlan(ctx context.Context, c *client.Client, guarded bool) (*plan, error) {
	p := &plan{app: a, client: c, guarded: guarded, writes: spool{order: byCreation}}
	ctx, cancel := context.WithTimeout(ctx, a.Timeout())
	defer cancel()
	var err error
	p.access, err = inspectpb.NewInspectClient(c.ActiveConnection()).Access(ctx,
		&inspectpb.AccessRequest{})
	if err != nil && status.Code(err) != codes.Unimplemented {
		return nil, client.ContextError(ctx, err)
	}
	return p, nil
}

func (p *plan) add(w write) error {
	covers := func(i *inspectpb.Interval) bool {
		return wire.ParseRange(i.Key, i.RangeEnd).Contains(w.Key)
	}
	switch {
	case p.access == nil:
	case !slices.ContainsFunc(p.access.Writable, covers):
		return fmt.Errorf("%w: this user may not write %q", rpctypes.ErrPermissionDenied, w.Key)
	case p.guarded && !slices.ContainsFunc(p.access.Readable, covers):
		return fmt.Errorf("%w: this user may not read %q, to see whether it exists",
			rpctypes.ErrPermissionDenied, w.Key)
	}
	p.count++
	if w.size() > p.largest.size() {
		p.largest = w
	}
	return p.writes.add(w)
}

func (p *plan) close() { p.writes.close() }

// checkLargest sends the largest write in a branch that never runs. A member checks size and
// permissions of both branches.
func (p *plan) checkLargest(ctx context.Context) error {
	w, ops := p.largest, []client.Op{p.largest.op()}
	txn := client.OpTxn(nil, nil, ops)
	if p.guarded {
		never := client.Compare(client.ModRevision(w.Key), "<", 0)
		txn = client.OpTxn([]client.Cmp{never}, ops, nil)
	}
	_, err := p.client.Do(ctx, txn)
	if w.Lease != 0 && errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil // the batcher leaves out such a key
	}
	if tooLarge(err) {
		return fmt.Errorf("%w: the value of %q has %s. Raise --max-request-bytes of the members",
			err, w.Key, layout.Size(int64(len(w.Value))))
	}
	return err
}

// run sends the writes. An error says how far it has come.
func (p *plan) run(ctx context.Context) (outcome, error) {
	if p.count == 0 {
		return outcome{}, nil
	}
	if err := p.checkLargest(ctx); err != nil {
		return outcome{}, nothingWritten(err)
	}
	b := &batcher{kv: p.client, guarded: p.guarded, maxOps: txnOps, refused: p.refused}
	if err := p.send(ctx, b); err != nil {
		next := "The same command does the rest"
		if p.again != "" {
			next = "This does the rest: " + p.again
		}
		return b.outcome, fmt.Errorf("%w\nStopped after %d of %s. %s", err, b.written,
			counted(p.count, "write"), next)
	}
	return b.outcome, nil
}

func (p *plan) send(ctx context.Context, b *batcher) error {
	progress := p.app.newProgress("writing: %s of " + counted(p.count, "key"))
	defer progress.clear()
	if err := p.writes.each(func(w write) error {
		progress.set(b.written)
		return b.add(ctx, w)
	}); err != nil {
		return err
	}
	return b.flush(ctx)
}

func nothingWritten(err error) error { return errors.Join(err, errors.New("nothing was written")) }
