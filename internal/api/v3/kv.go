package v3

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

type kvServer struct{ *service }

// The number of bytes that a write is assumed to add to the database (v3-grpc.md section 16.3).
const (
	putCost   = 256
	leaseCost = 64
)

func (s *kvServer) rangeKeys(ctx context.Context, body []byte) (*wire.Frame, error) {
	q, ok := wire.ParseRangeRequest(body)
	if !ok {
		return nil, wire.Malformed()
	}
	s.notes(ctx, pb.KV_Range_FullMethodName).noteRange(&q)
	if !q.Serializable {
		if err := s.checkServing(ctx); err != nil {
			return nil, err
		}
	}
	if err := checkRange(&q); err != nil {
		return nil, err
	}
	if err := s.admitRange(ctx, &q); err != nil {
		return nil, err
	}
	s.cfg.Metrics.CountReads(machine.OpCounts{Ranges: 1})
	id, err := s.access.Identify(ctx)
	if err != nil {
		return nil, err
	}
	var res mvcc.Result
	var read mvcc.Moment
	cost := fair.RangeCost(s.View().KV, &q)
	v, reserved, err := s.readView(ctx, cost, func(v *machine.View, kv mvcc.View) (int64, error) {
		err := s.mayRead(v, id, &q)
		if err != nil {
			return 0, err
		}
		began := time.Now()
		if res, read, err = s.pinnedViews.read(kv, &q); err != mvcc.ErrAllowance {
			s.cfg.Metrics.readRanges.observe(time.Since(began), status.Code(err))
		}
		if err != nil {
			return 0, err
		}
		var f footprint
		f.addRange(&res)
		return s.sizeOf(ctx, f)
	}, func() { res = mvcc.Result{} })
	if err != nil {
		return nil, err
	}
	tellHistory(ctx, v.History)
	h := s.header(v.KV.Rev(), v.Term)
	if reserved != nil {
		return longRangeFrame(h, &res, reserved, read, s.pinnedViews.newest), nil
	}
	return rangeFrame(h, &res), nil
}

// admitRange checks the permission and the rate of the caller. Then it waits until the view is as
// new as the range needs it.
func (s *kvServer) admitRange(ctx context.Context, q *wire.RangeRequest) error {
	if err := s.access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		return s.mayRead(v, id, q)
	}); err != nil {
		return err
	}
	if err := s.allow(ctx, access.Reads, func(c *access.Cost) {
		c.Read(wire.ParseRange(q.Key, q.End))
	}); err != nil || q.Serializable {
		return err
	}
	return s.Read(ctx)
}

func (s *kvServer) put(ctx context.Context, body []byte) (any, error) {
	p, ok := wire.ParsePut(body)
	if !ok {
		return nil, wire.Malformed()
	}
	s.notes(ctx, pb.KV_Put_FullMethodName).notePut(&p)
	if err := checkPut(&p); err != nil {
		return nil, err
	}
	if err := s.access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		return mayPut(v, id, &p)
	}); err != nil {
		return nil, err
	}
	if err := s.allow(ctx, access.Writes, func(c *access.Cost) {
		c.Put(&p)
	}); err != nil {
		return nil, err
	}
	if s.View().Limits.Quotas() {
		if err := s.checkQuota(ctx, func(v *machine.View) error {
			return v.CheckPutQuota(&p)
		}); err != nil {
			return nil, err
		}
	}
	if p.IgnoreValue {
		s.readAhead(ctx, wire.KindPut, body, 0)
	}
	return s.write(ctx, wire.KindPut, body, putCost+len(p.Key)+len(p.Value),
		fair.PutCost(s.View().KV, &p), s.expectedPrevious(p.PrevKV || p.IgnoreValue, p.Key, nil))
}

// mayPut returns an error if the caller may not do a put. It allocates nothing for a put without
// a lease.
func mayPut(v *machine.View, id auth.Identity, p *wire.PutRequest) error {
	var some [2]auth.Need
	return v.Auth.Allow(id, machine.PutNeeds(some[:0], p, v.Leases)...)
}

func (s *kvServer) deleteRange(ctx context.Context, body []byte) (any, error) {
	d, ok := wire.ParseDelete(body)
	if !ok {
		return nil, wire.Malformed()
	}
	s.notes(ctx, pb.KV_DeleteRange_FullMethodName).noteDelete(&d)
	if len(d.Key) == 0 {
		return nil, wire.ErrEmptyKey
	}
	if err := s.access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		return v.Auth.Allow(id, machine.DeleteNeeds(nil, &d)...)
	}); err != nil {
		return nil, err
	}
	if err := s.allow(ctx, access.Writes, func(c *access.Cost) {
		c.Delete(wire.ParseRange(d.Key, d.End))
	}); err != nil {
		return nil, err
	}
	return s.write(ctx, wire.KindDeleteRange, body, 0, fair.DeleteCost(s.View().KV, &d),
		s.expectedPrevious(d.PrevKV, d.Key, d.End))
}

func (s *kvServer) txn(ctx context.Context, body []byte) (any, error) {
	t, ok := wire.ParseTxnOf(body, s.cfg.MaxTxnOps)
	if !ok {
		return nil, wire.Malformed()
	}
	if err := checkTxn(t, s.cfg.MaxTxnOps); err != nil {
		return nil, err
	}
	s.notes(ctx, pb.KV_Txn_FullMethodName).noteTxn(t) // only now is t known to be complete
	if err := s.access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		return v.Auth.Allow(id, machine.TxnNeeds(nil, t, v.Leases)...)
	}); err != nil {
		return nil, err
	}
	if err := s.allow(ctx, access.Operations, func(c *access.Cost) { c.Txn(t) }); err != nil {
		return nil, err
	}
	if t.ReadOnly() {
		began := time.Now()
		f, err := s.readTxn(ctx, t)
		s.cfg.Metrics.readTxns.observe(time.Since(began), rpc.CodeOf(ctx, err))
		return f, err
	}
	if err := checkCompares(s.View().KV, t); err != nil {
		return nil, err
	}
	if s.View().Limits.Quotas() && t.Puts() {
		if err := s.checkQuota(ctx, func(v *machine.View) error {
			return v.CheckTxnQuota(t)
		}); err != nil {
			return nil, err
		}
	}
	kept := keptBytes(s.View().KV, t)
	if limit := max(s.cfg.Memory.KeptValues(), int64(s.cfg.MaxRequestBytes)); kept > limit {
		return nil, keepsTooMuch(limit)
	}
	if t.ReadsValues() {
		s.readAhead(ctx, wire.KindTxn, body, comparedBytes(s.View().KV, t))
	}
	return s.write(ctx, wire.KindTxn, body, txnCost(t), fair.TxnCost(s.View().KV, t),
		kept+s.expectedTxn(t))
}

// readAhead lets the caller wait for the disk, instead of all writes behind its own.
func (s *kvServer) readAhead(ctx context.Context, kind wire.Kind, body []byte, cost int64) {
	// Without a turn, the write still has the same result.
	_ = s.inTurn(ctx, cost, func() { machine.ReadAhead(s.View().KV, kind, body) })
}

// readTxn answers a transaction without writes from a view. It does not use the log.
func (s *kvServer) readTxn(ctx context.Context, t *wire.TxnRequest) (*wire.Frame, error) {
	serializable := true
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		for _, op := range branch {
			serializable = serializable && op.Range.Serializable
		}
	}
	if !serializable {
		if err := s.Read(ctx); err != nil {
			return nil, err
		}
	}
	id, err := s.access.Identify(ctx)
	if err != nil {
		return nil, err
	}
	var res *machine.TxnResult
	var ops machine.OpCounts
	read := func(v *machine.View, kv mvcc.View) (_ int64, err error) {
		if s.access.KeyRules(v).Enabled {
			if err := s.access.AllowKeys(v, id, machine.TxnNeeds(nil, t, v.Leases)...); err != nil {
				return 0, err
			}
		}
		if err := allowLists(kv, t); err != nil {
			return 0, err
		}
		ops = machine.OpCounts{} // the read is repeated after a wait for memory
		if res, err = machine.ReadTxn(kv, t, &ops); err != nil {
			return 0, err
		}
		var f footprint
		f.addTxn(res)
		return s.sizeOf(ctx, f)
	}
	v, reserved, err := s.readView(ctx, fair.TxnCost(s.View().KV, t), read, func() { res = nil })
	s.cfg.Metrics.CountReads(ops)
	if err != nil {
		return nil, err
	}
	h := s.header(v.KV.Rev(), v.Term)
	return withReservation(txnFrame(&h, res), reserved), nil
}

func (s *kvServer) compact(ctx context.Context, body []byte) (*wire.Frame, error) {
	var q pb.CompactionRequest
	if proto.Unmarshal(body, &q) != nil {
		return nil, wire.Malformed()
	}
	res, err := s.proposeFirst(ctx, wire.KindCompaction, &q, 0)
	if q.Physical && res.CompactRev > 0 {
		// The client waits for the storage even if the compaction is rejected: it may have been
		// requested before.
		if werr := s.history.AwaitCompaction(ctx, res.CompactRev); err == nil {
			err = werr
		}
	}
	if err != nil {
		return nil, err
	}
	b := wire.NewBuilder(64)
	appendHeader(b, s.header(res.Rev, res.Term))
	return b.Frame(), nil
}
