package sim

import (
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// client runs one operation at a time on any member and records the result. An operation that gets
// no answer, because of a crash or a timeout, stays open: it may take effect at any later time, or
// never.
type client struct {
	s    *system
	w    *world
	m    *member // the member that got the last request
	id   int
	ops  []*operation
	busy *operation
	life int // the member's life in which the running operation was sent
	n    int
	rev  int64 // of the last answer
}

// operation is one entry in a client's history.
type operation struct {
	client  int
	call    time.Duration
	ret     time.Duration
	open    bool // the client got no answer
	refused bool // it had no effect
	in      input
	out     output

	sent     time.Duration // when it was sent last
	requests []uint64      // the command of each attempt; none for a read
	id       requestid.ID  // number 0 if the client does not repeat it
	kind     wire.Kind
	body     []byte
}

// keyCount is the number of keys that the clients share.
const keyCount = 5

type input struct {
	kind  opKind
	key   int
	two   int // the other key of a pair
	value string
	rev   int64 // the expected mod revision of key
}

type opKind string

// The kinds of operations.
const (
	opGet    opKind = "get"
	opAll    opKind = "all" // reads all keys at once
	opPut    opKind = "put"
	opDelete opKind = "delete"
	opCAS    opKind = "cas" // puts the key if it has the expected revision, otherwise reads it
	// opPair puts one key and deletes another if the first one has the expected revision.
	opPair opKind = "pair"
)

type output struct {
	rev   int64              // the revision of the store in the response header
	ok    bool               // cas, pair: the condition held; delete: the key existed
	state [keyCount]register // the keys that the operation has read
}

// register is the value of one key and its mod revision.
type register struct {
	value string
	rev   int64
}

func keyName(i int) string { return fmt.Sprintf("k%d", i) }

// run starts the next operation when the last one has ended. It repeats itself until the run
// settles.
func (c *client) run() {
	if c.s.settling {
		return
	}
	c.w.after(c.w.between(time.Millisecond, 2*c.s.plan.think), c.run)
	if c.busy != nil {
		if c.m.life == c.life && c.w.now-c.busy.sent < requestTimeout || c.again() {
			return
		}
		c.busy.open = true
		c.busy = nil
	}
	m := c.s.randomMember(c.m)
	if m == nil {
		return
	}
	c.m, c.life = m, m.life
	if c.w.chance(15) {
		m.enter(m.life, func() error { c.readSerializable(m); return nil })
		return
	}
	c.n++
	op := &operation{client: c.id, call: c.w.now, sent: c.w.now, in: c.draw()}
	if c.s.plan.repeats {
		op.id = requestid.ID{Client: uint64(c.id), Number: uint64(c.n), Since: c.rev}
	}
	c.ops = append(c.ops, op)
	c.busy = op
	m.enter(m.life, func() error {
		c.begin(m, op)
		return m.pump()
	})
}

// draw returns a random operation.
func (c *client) draw() input {
	in := input{key: c.w.rng.IntN(keyCount), value: fmt.Sprintf("c%d.%d", c.id, c.n)}
	in.two = (in.key + 1 + c.w.rng.IntN(keyCount-1)) % keyCount
	switch p := c.w.rng.IntN(100); {
	case p < 30:
		in.kind, in.value = opGet, ""
	case p < 36:
		in.kind, in.value = opAll, ""
	case p < 66:
		in.kind = opPut
	case p < 76:
		in.kind, in.value = opDelete, ""
	case p < 90:
		in.kind = opCAS
	default:
		in.kind = opPair
	}
	return in
}

// begin sends an operation to a member.
func (c *client) begin(m *member, op *operation) {
	in := &op.in
	key := []byte(keyName(in.key))
	switch in.kind {
	case opGet, opAll:
		m.read(func(v *machine.View) { c.answer(op, readOut(*in, v)) })
		return
	case opPut:
		c.write(m, op, wire.KindPut, &pb.PutRequest{Key: key, Value: []byte(in.value)})
	case opDelete:
		c.write(m, op, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: key})
	default:
		if kv := m.machine.View().KV.Get(keyName(in.key)); kv != "" && c.w.chance(85) {
			in.rev = kv.ModRevision()
		}
		c.write(m, op, wire.KindTxn, txnRequest(in))
	}
}

func (c *client) write(m *member, op *operation, kind wire.Kind, msg proto.Message) {
	var err error
	op.kind = kind
	op.body, err = proto.MarshalOptions{Deterministic: true}.Marshal(msg)
	must(err)
	c.send(m, op)
}

// send sends a write for the first time, or again.
func (c *client) send(m *member, op *operation) {
	kind, body := op.kind, op.body
	if op.id.Number != 0 {
		body = op.id.Append(slices.Clone(body))
	}
	id, attempt := op.id, len(op.requests)
	done := func(r machine.Result) {
		switch {
		case c.busy != op || op.id != id || len(op.requests) != attempt+1: // the answer is too late
		case r.Err == nil:
			c.answer(op, resultOut(op.in, &r))
		case attempt == 0 && (r.Err == wire.ErrNoRepeats || r.Err == wire.ErrForgotten):
			op.id.Since = 0
			fallthrough
		case r.Err == wire.ErrNoEffect:
			c.n++
			op.id.Number, op.requests = uint64(c.n), nil
			c.w.after(c.w.span(time.Millisecond), func() {
				if c.busy == op {
					c.sendAgain(op)
				}
			})
		case attempt > 0:
			op.open, c.busy = true, nil // an attempt before may have taken effect
		default:
			op.refused, c.busy = true, nil
		}
	}
	kind, body, err := m.machine.View().Carry(kind, body, attempt > 0)
	if err != nil {
		op.requests = append(op.requests, 0) // no command has this ID
		done(machine.Result{Err: err})
		return
	}
	op.requests = append(op.requests, m.submit(auth.Member, kind, body, done))
}

// again repeats a write that got no answer, in most cases. It returns false if the client gives up.
func (c *client) again() bool {
	op := c.busy
	if op.id.Number == 0 || len(op.requests) == 0 || c.w.chance(10) {
		return false
	}
	c.s.rep.Repeated++
	return c.sendAgain(op)
}

func (c *client) sendAgain(op *operation) bool {
	m := c.s.randomMember(c.m)
	if m == nil {
		return false
	}
	c.m, c.life, op.sent = m, m.life, c.w.now
	m.enter(m.life, func() error {
		c.send(m, op)
		return m.pump()
	})
	return true
}

// answer records the result of an operation.
func (c *client) answer(op *operation, out output) {
	if c.busy != op || op.open {
		return // the answer is too late
	}
	c.busy = nil
	op.ret, op.out, c.rev = c.w.now, out, out.rev
	c.w.traceOnly("client %d: %s of key %d through %v, called at %v: %+v", c.id, op.in.kind,
		op.in.key, c.m, op.call,
		op.out)
}

func readOut(in input, v *machine.View) (out output) {
	out.rev = v.KV.Rev()
	for i := range keyCount {
		if in.kind == opAll || i == in.key {
			if kv := recordOf(v, keyName(i)); kv != "" {
				f := kv.Fields()
				out.state[i] = register{f.Value, f.ModRevision}
			}
		}
	}
	return out
}

func resultOut(in input, r *machine.Result) output {
	out := output{rev: r.Rev, ok: r.Deleted > 0}
	if r.Txn == nil {
		return out
	}
	out.ok = r.Txn.Succeeded
	if !out.ok {
		for _, kv := range r.Txn.Ops[0].Range.KVs {
			f := kv.Fields()
			out.state[in.key] = register{f.Value, f.ModRevision}
		}
	}
	return out
}

func txnRequest(in *input) *pb.TxnRequest {
	key := []byte(keyName(in.key))
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key,
		Value: []byte(in.value)}}}
	q := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: in.rev}}},
		Success: []*pb.RequestOp{put},
		Failure: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}
	if in.kind == opPair {
		del := &pb.DeleteRangeRequest{Key: []byte(keyName(in.two))}
		q.Success = append(q.Success,
			&pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: del}})
	}
	return q
}

// readSerializable reads the member's own state. That state may be old. But it must be a state that
// existed, and it must not be older than one that the member has shown since its last start.
func (c *client) readSerializable(m *member) {
	v := m.machine.View()
	c.s.rep.Serializable++
	rev := v.KV.Rev()
	if rev < m.shown {
		fail("serializable", "%v returned revision %d after it had returned revision %d", m, rev,
			m.shown)
	}
	m.shown = rev
	for i := range keyCount {
		var got register
		if kv := recordOf(v, keyName(i)); kv != "" {
			f := kv.Fields()
			got = register{f.Value, f.ModRevision}
		}
		if value, mod := c.s.truth.valueAt(keyName(i), rev); got != (register{value, mod}) {
			fail("serializable",
				"%v returned %+v for %s at revision %d, want %q with mod revision %d",
				m, got, keyName(i), rev, value, mod)
		}
	}
}

// finalReads reads all keys through every member after the cluster has converged.
func (s *system) finalReads() {
	c := &client{s: s, w: s.w, id: len(s.clients)}
	s.clients = append(s.clients, c)
	for _, m := range s.present() {
		c.m = m
		op := &operation{client: c.id, call: s.w.now, sent: s.w.now, in: input{kind: opAll}}
		c.ops = append(c.ops, op)
		c.busy = op
		m.enter(m.life, func() error {
			c.begin(m, op)
			return m.pump()
		})
		// A membership change that was under way may have removed the member.
		left := func() bool { return !slices.Contains(s.present(), m) }
		if !s.until(requestTimeout, func() bool { return c.busy == nil || left() }) {
			fail("recovery", "%v does not answer a read", m)
		}
		op.open = c.busy == op
	}
}
