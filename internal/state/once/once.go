// Package once remembers the outcome of writes that have a request ID. So a client that got no
// answer can send a write again, and it takes effect once.
//
// The table has the outcomes of the last writes, in the order of the log. Each write names a
// revision that its client knew before. If the table has forgotten a write of this revision or of a
// later one, that may have been the same write, so the new one is refused.
//
// An etcd does not know request IDs. So the leader starts the table when all members run cairn, and
// adding a member stops it.
package once

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// Keep is how many outcomes a table keeps by default. Each one takes about 100 bytes of memory.
const Keep = 1 << 19

// Write is a write with a request ID.
type Write struct {
	requestid.ID
	// Sum is a checksum of the request. All attempts of a write have the same bytes. Other bytes
	// belong to another write with the same ID: a client has chosen the ID of another one, or both
	// are copies of one virtual machine.
	Sum   uint32
	Again bool // the client may have sent the write before
}

// Outcome is what became of a write that has taken effect.
type Outcome struct {
	Revision int64  // of the keyspace after the write
	Details  uint64 // describes the answer, in the form of the package that calls this one
}

// Advice says what to do with a write that is about to be applied.
type Advice uint8

// The advice for a write.
const (
	Apply  Advice = iota
	Answer        // the write has taken effect already: return its outcome
	Refuse        // the write may have taken effect already, or its ID belongs to another write
)

// Table is the table for its writer. Only one goroutine may use it.
type Table struct {
	keep  int
	on    bool
	etcd  bool  // see NoteEtcd
	floor int64 // the highest revision of a forgotten write
	// last has the last writes. It grows to keep elements. Then each write takes the place of the
	// oldest one.
	last []record
	next uint64 // number of the next write; numbers count the writes since the start
	base uint64 // number of the write that was the first one in last[0]
	byID map[id]int
	buf  []byte // for encoding
}

type id struct {
	client uint64
	number uint64
}

type record struct {
	id
	Outcome
	sum uint32
}

// startKey is behind the keys of all records, which are numbers with 8 bytes.
var startKey = []byte{0xff}

// etcdKey exists after NoteEtcd. It has no meaning while the table is in use.
var etcdKey = []byte{0xff, 'e'}

// keysEnd is behind all keys of the table. Package marks has later keys of the same space.
var keysEnd = []byte{0xff, 'f'}

// Open reads the table from the engine. keep is the number of outcomes to keep: the same on all
// members, 0 for the default.
func Open(eng engine.Engine, keep int) (*Table, error) {
	if keep <= 0 {
		keep = Keep
	}
	t := &Table{keep: keep}
	b, on, err := eng.Get(engine.Requests, startKey)
	if err == nil && !on {
		_, t.etcd, err = eng.Get(engine.Requests, etcdKey)
	}
	if err != nil || !on {
		return t, err
	}
	if len(b) != 8 {
		return nil, fmt.Errorf("once: record %x is damaged", startKey)
	}
	t.on, t.floor, t.byID = true, int64(binary.BigEndian.Uint64(b)), map[id]int{}
	var bad error
	err = eng.Scan(engine.Requests, nil, startKey, func(key, value []byte) bool {
		r, floor, ok := parseRecord(value)
		if !ok || len(key) != 8 {
			bad = fmt.Errorf("once: record %x is damaged", key)
			return false
		}
		n := binary.BigEndian.Uint64(key)
		if len(t.last) == 0 {
			t.base, t.next = n, n
		}
		if n != t.next {
			bad = fmt.Errorf("once: record %d follows record %d", n, t.next-1)
			return false
		}
		t.add(r)
		t.floor = floor
		return true
	})
	if bad != nil {
		return nil, bad
	}
	return t, err
}

// On reports whether the table is in use.
func (t *Table) On() bool { return t.on }

// NoteEtcd records why the table is not in use: an etcd is a member. It holds until Start. If the
// table is in use, the note is outdated and has no effect.
func (t *Table) NoteEtcd(b engine.Batch) {
	if !t.on {
		t.etcd = true
		SetBesideEtcd(b)
	}
}

// SetBesideEtcd is NoteEtcd for a database whose table is not open.
func SetBesideEtcd(b engine.Batch) { b.Set(engine.Requests, etcdKey, []byte{1}) }

// BesideEtcd reports whether NoteEtcd holds.
func (t *Table) BesideEtcd() bool { return t.etcd }

// Start begins to remember writes. rev is the present revision.
func (t *Table) Start(b engine.Batch, rev int64) {
	if t.on {
		return
	}
	// Earlier writes are not in the table, so they count as forgotten. One that has changed no key
	// may have the present revision.
	*t = Table{keep: t.keep, on: true, floor: rev, byID: map[id]int{}}
	b.Set(engine.Requests, startKey, binary.BigEndian.AppendUint64(nil, uint64(t.floor)))
}

// Stop forgets everything.
func (t *Table) Stop(b engine.Batch) {
	if !t.on {
		return
	}
	*t = Table{keep: t.keep}
	b.DeleteRange(engine.Requests, nil, keysEnd)
}

// Judge says what to do with a write. rev is the present revision.
func (t *Table) Judge(w *Write, rev int64) (Outcome, Advice) {
	if i, known := t.byID[id{w.Client, w.Number}]; known {
		if r := &t.last[i]; r.sum == w.Sum {
			return r.Outcome, Answer
		}
		return Outcome{}, Refuse
	}
	switch {
	case w.Since == 0 && !w.Again:
		return Outcome{}, Apply // the first attempt of a client that knows no revision
	case w.Since <= t.floor, w.Since > rev: // a later revision is that of another cluster
		return Outcome{}, Refuse
	}
	return Outcome{}, Apply
}

// Remember keeps the outcome of a write that has taken effect.
func (t *Table) Remember(b engine.Batch, w *Write, o Outcome) {
	n := t.next
	r := record{id{w.Client, w.Number}, o, w.Sum}
	t.add(r)
	t.buf = r.append(binary.BigEndian.AppendUint64(t.buf[:0], n), t.floor)
	b.Set(engine.Requests, t.buf[:8], t.buf[8:])
	if first := t.next - uint64(len(t.last)); first > 0 && first%deleteEvery == 0 {
		b.DeleteRange(engine.Requests, nil, binary.BigEndian.AppendUint64(nil, first))
	}
}

// deleteEvery is how many records of forgotten writes are deleted together.
const deleteEvery = 1024

// add appends a record, and forgets the oldest one if there are too many.
func (t *Table) add(r record) {
	i := int((t.next - t.base) % uint64(t.keep))
	if i == len(t.last) {
		t.last = append(t.last, r)
	} else {
		old := &t.last[i]
		t.floor = max(t.floor, old.Revision)
		delete(t.byID, old.id)
		*old = r
	}
	t.byID[r.id] = i
	t.next++
}

// append encodes a record and the floor after it.
func (r *record) append(b []byte, floor int64) []byte {
	b = binary.BigEndian.AppendUint64(b, r.client)
	b = binary.BigEndian.AppendUint32(b, r.sum)
	for _, v := range [...]uint64{r.number, uint64(r.Revision), uint64(floor), r.Details} {
		b = protowire.AppendVarint(b, v)
	}
	return b
}

// parseRecord is the inverse of append.
func parseRecord(b []byte) (r record, floor int64, ok bool) {
	if len(b) < 12 {
		return r, 0, false
	}
	r.client, r.sum, b = binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8:]), b[12:]
	var v [4]uint64
	for i := range v {
		n := 0
		if v[i], n = protowire.ConsumeVarint(b); n < 0 {
			return r, 0, false
		}
		b = b[n:]
	}
	r.number, r.Revision, floor, r.Details = v[0], int64(v[1]), int64(v[2]), v[3]
	return r, floor, len(b) == 0
}
