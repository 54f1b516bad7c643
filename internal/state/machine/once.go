package machine

import (
	"hash/crc32"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/once"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// RepeatRecord is the path of the v2 requests that carry a write which a client may send
// several times. Their value is the command. They are v2 requests because no etcd executes those.
const RepeatRecord = "/3/repeat"

// startKey is the key of the range in the log that starts the table of request IDs. An etcd ignores
// a range in the log.
const startKey = "cairn/once"

// StartRequests returns the body of a KindRange command with which a leader starts the table of
// request IDs, when all members of v run cairn.
func StartRequests(v *cluster.View) []byte {
	return wire.AppendString(wire.AppendString(nil, 1, startKey), 2, memberList(v))
}

func (m *Machine) startRequests(members []byte) {
	// The members may have changed since the leader has seen that they run cairn.
	if string(members) == memberList(m.config.View()) {
		m.requests.Start(m.batch, m.kv.Rev())
	}
}

// Carry returns the command that brings a request of a client into the log. again tells that the
// client has sent it before.
//
// A first attempt can be late: it may follow its own repeat, and the end of the table. So it
// travels like a repeat, which has no effect without the table. A write without a revision in its
// ID needs no such care, because its repeats never take effect.
func (v *View) Carry(kind wire.Kind, body []byte, again bool) (wire.Kind, []byte, error) {
	if id, ok := requestID(kind, body); !again && (!ok || id.Since == 0) {
		return kind, body, nil
	}
	if !v.Repeats {
		return 0, nil, wire.ErrNoRepeats
	}
	return wire.KindV2, RepeatBody(kind, body), nil
}

// requestID returns the ID in a write.
func requestID(kind wire.Kind, body []byte) (requestid.ID, bool) {
	if kind != wire.KindPut && kind != wire.KindDeleteRange && kind != wire.KindTxn {
		return requestid.ID{}, false
	}
	return requestid.Parse(body)
}

// RepeatOverhead is more than the number of bytes that RepeatBody adds to a write.
const RepeatOverhead = 64

// RepeatBody returns the body of a KindV2 command that carries a write.
func RepeatBody(kind wire.Kind, body []byte) []byte {
	size := len(body) + RepeatOverhead
	c := wire.AppendCommand(make([]byte, 0, size), &wire.Command{Kind: kind, Body: body})
	q := wire.V2Request{Method: wire.V2Put, Path: RepeatRecord, Val: wire.BytesString(c)}
	return q.Append(make([]byte, 0, size))
}

// memberList returns the IDs of all members as text.
func memberList(v *cluster.View) string {
	var b strings.Builder
	for _, m := range v.Members() {
		b.WriteString(m.ID.String())
		b.WriteByte(' ')
	}
	return b.String()
}

// IsRepeat reports whether RepeatBody has made the body of a KindV2 command.
func IsRepeat(c *wire.Command) bool {
	q, err := wire.ParseV2Request(c.Body)
	return err == nil && q.Path == RepeatRecord
}

// Repeated returns the write that the v2 request of a command carries, if there is one.
func Repeated(c *wire.Command, q *wire.V2Request) (write wire.Command, ok bool) {
	if q.Path != RepeatRecord {
		return write, false
	}
	write, err := wire.ParseCommand([]byte(q.Val))
	write.ID, write.User, write.AuthRevision = c.ID, c.User, c.AuthRevision
	return write, err == nil
}

// carriesKnownWrite accepts a malformed write, too: repeat refuses it on all members alike.
func carriesKnownWrite(value []byte) bool {
	write, err := wire.ParseCommand(value)
	return err != nil || write.Kind == wire.KindNone || write.Kind.Known()
}

func (m *Machine) repeatCommand(q ownRequest) (Result, error) {
	err := m.repeat(&q.command, &q.V2Request, &q.result, q.effects)
	return q.result, err
}

// repeat executes a write that a client may have sent before.
func (m *Machine) repeat(c *wire.Command, q *wire.V2Request, r *Result, eff *Effects) error {
	if !m.requests.On() {
		r.Err = wire.ErrNoRepeats
		return nil
	}
	write, valid := Repeated(c, q)
	w, ok := m.namedWrite(&write)
	if !valid || !ok {
		r.Err = wire.Malformed()
		return nil
	}
	w.Again = true
	r.Kind = write.Kind
	return m.once(&write, &w, r, eff)
}

// namedWrite returns the write in a command. ok is false if it has no request ID, or if the table
// is not in use.
func (m *Machine) namedWrite(c *wire.Command) (w once.Write, ok bool) {
	if !m.requests.On() {
		return w, false
	}
	if w.ID, ok = requestID(c.Kind, c.Body); ok {
		w.Sum = crc32.Update(uint32(c.Kind), castagnoli, c.Body)
	}
	return w, ok
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// once executes a write with a request ID, unless an earlier attempt has taken effect. It does not
// remember refusals: clients do not rely on the refusal of a repeat.
func (m *Machine) once(c *wire.Command, w *once.Write, r *Result, eff *Effects) error {
	known, advice := m.requests.Judge(w, m.kv.Rev())
	if sabotage.On(m.cfg.Sabotage.RepeatWrites) {
		advice = once.Apply
	}
	switch advice {
	case once.Answer:
		m.answer(c, &known, r)
		return nil
	case once.Refuse:
		r.Err = wire.ErrForgotten
		return nil
	}
	before := m.kv.Rev()
	if err := m.command(c, r, eff); err != nil || r.Err != nil {
		return err
	}
	m.kv.End()
	o := once.Outcome{Revision: m.kv.Rev(), Details: unchanged}
	if o.Revision > before {
		if o.Details = details(c, r); !m.answers.complete() {
			o.Details = answerLost // as on the members whose answer has the records
		}
	}
	m.requests.Remember(m.batch, w, o)
	return nil
}

// answer answers a write that was executed before.
func (m *Machine) answer(c *wire.Command, o *once.Outcome, r *Result) {
	switch o.Details {
	case unchanged:
		r.Err = wire.ErrNoEffect
		return
	case answerLost:
		r.Err = wire.ErrAnswerLost
		return
	}
	switch c.Kind {
	case wire.KindDeleteRange:
		r.Deleted = int64(o.Details)
	case wire.KindTxn:
		t, ok := wire.ParseTxn(c.Body)
		if !ok {
			r.Err = wire.Malformed()
			return
		}
		d, changed := digits{v: o.Details}, false
		r.Txn = recallTxn(t, &d, o.Revision, &changed)
	}
	r.Rev, r.Ended = o.Revision, r.Deleted > 0 || r.Txn.hasDeleted()
}

const (
	// answerLost are the details of a write whose answer does not fit into them: it contains
	// records, or a txn was too long.
	answerLost = 1<<64 - 1
	// unchanged are the details of a write that has changed no key, such as a txn whose condition
	// did not hold. The client learns more if it sends it as a new write.
	unchanged = 1<<64 - 2
)

// details returns what answer needs: nothing for a put, the number of deleted keys for a delete,
// and for a txn its branches and deleted keys, 4 bits each.
func details(c *wire.Command, r *Result) uint64 {
	switch c.Kind {
	case wire.KindPut:
		if r.Prev != "" {
			return answerLost
		}
	case wire.KindDeleteRange:
		if len(r.PrevKVs.Records()) > 0 {
			return answerLost
		}
		return uint64(r.Deleted)
	case wire.KindTxn:
		var d digits
		if noteTxn(&d, r.Txn); d.n > maxDigits {
			return answerLost
		}
		return d.v
	}
	return 0
}

// digits is a short list of small numbers.
type digits struct {
	v uint64
	n int // more than maxDigits if the numbers do not fit
}

// maxDigits leaves the highest bits at 0, so that no list is answerLost or unchanged.
const maxDigits = 15

func (d *digits) push(v int64) {
	if v > 15 || d.n >= maxDigits {
		d.n = maxDigits + 1
		return
	}
	d.v |= uint64(v) << (4 * d.n)
	d.n++
}

func (d *digits) pop() int64 {
	v := d.v & 15
	d.v >>= 4
	return int64(v)
}

func noteTxn(d *digits, t *TxnResult) {
	succeeded := int64(0)
	if t.Succeeded {
		succeeded = 1
	}
	d.push(succeeded)
	for i := range t.Ops {
		switch op := &t.Ops[i]; {
		case op.Range != nil, op.Prev != "", len(op.PrevKVs.Records()) > 0:
			d.n = maxDigits + 1
		case op.Delete:
			d.push(op.Deleted)
		case op.Txn != nil:
			noteTxn(d, op.Txn)
		}
	}
}

// recallTxn makes the result of a txn again. Each operation has the revision that it saw: that of
// the txn from its first change on, and the one before until then.
func recallTxn(t *wire.TxnRequest, d *digits, rev int64, changed *bool) *TxnResult {
	res := &TxnResult{Succeeded: d.pop() != 0}
	ops := t.Failure
	if res.Succeeded {
		ops = t.Success
	}
	for i := range ops {
		var r OpResult
		switch {
		case ops[i].Put != nil:
			r.Put, *changed = true, true
		case ops[i].Delete != nil:
			r.Delete, r.Deleted = true, d.pop()
			*changed = *changed || r.Deleted > 0
		case ops[i].Txn != nil:
			res.Ops = append(res.Ops, OpResult{Txn: recallTxn(ops[i].Txn, d, rev, changed)})
			continue
		}
		r.Rev = rev
		if !*changed {
			r.Rev--
		}
		res.Ops = append(res.Ops, r)
	}
	return res
}
