package machine

import (
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// minAnswerBytes is how many bytes the answers of one batch may always read from the engine.
	minAnswerBytes = 32 << 20
	// shortAnswer is the number of keys in ranges that Apply may read for one answer.
	// Each of them can need a read from the disk, while all other writes wait.
	shortAnswer = 64
	// keptPerRead estimates the bytes that one postponed read holds. The next write copies some
	// nodes of the index, and the read keeps the old ones.
	keptPerRead = 4 << 10
)

// answers limits the memory for the records that commands return. A small command can ask for more
// than the memory holds. It must not stop every member, and again at each start. So it takes effect
// without its answer.
type answers struct {
	batch    mvcc.Allowance
	postpone bool  // Effects.Postpone
	kept     int64 // bytes that the postponed reads of earlier commands keep

	// These fields belong to the present command.
	before    int64      // batch.Needed before it
	omitted   bool       // its answer is incomplete
	keys      int        // that Apply has read in ranges
	postponed *Postponed // nil if Apply has read everything
}

func (a *answers) beginBatch(budget int64, postpone bool) {
	*a = answers{batch: mvcc.Allowance{Bytes: max(budget/2, minAnswerBytes)}, postpone: postpone}
}

func (a *answers) endCommand(r *Result) {
	r.Omitted, r.Loaded = a.omitted, a.batch.Needed-a.before
	if !a.omitted && a.postponed != nil {
		r.Postponed = a.postponed
		a.kept += a.postponed.keptBytes()
	}
	*a = answers{batch: a.batch, postpone: a.postpone, kept: a.kept, before: a.batch.Needed}
}

// complete reports whether the answer of the present command has all its records.
func (a *answers) complete() bool { return !a.omitted && a.postponed == nil }

// isLong reports whether a read is too long for Apply. It counts the keys of a short one.
func (a *answers) isLong(v mvcc.View, q *wire.RangeRequest) bool {
	if _, single := wire.ParseRange(q.Key, q.End).Single(); single {
		return false
	}
	if q.Revision > 0 {
		return true // it also visits deleted keys, which the index does not count
	}
	n := v.Visits(q)
	if a.keys+n > shortAnswer {
		return true
	}
	a.keys += n
	return false
}

// read reads records for the answer of a command. The result stays empty if the read is postponed,
// or if the answer is omitted. An error means that the engine has failed.
func (m *Machine) read(q *wire.RangeRequest) (*mvcc.Result, error) {
	a, res := &m.answers, new(mvcc.Result)
	if a.omitted {
		return res, nil
	}
	if a.postpone && a.isLong(m.kv.Peek(), q) {
		if a.postponed == nil {
			a.postponed = &Postponed{allowance: mvcc.Allowance{Bytes: a.batch.Bytes}}
		}
		if a.kept+a.postponed.keptBytes() >= a.batch.Bytes {
			a.omitted = true
			return res, nil
		}
		a.postponed.reads = append(a.postponed.reads, postponedRead{m.kv.Keep(), *q, res})
		return res, nil
	}
	needed := a.batch.Needed
	got, err := m.kv.Peek().Within(&a.batch).Range(q)
	if mvcc.Exceeds(err) {
		a.omitted, a.batch.Needed = true, needed
		return res, nil
	}
	*res = got
	return res, err
}

// Postponed has the long reads for the answer of one command. They do not change the state, so only
// the member of the caller needs them, and other writes need not wait for them.
type Postponed struct {
	reads     []postponedRead
	allowance mvcc.Allowance
	records   int // in the results so far
}

func (p *Postponed) keptBytes() int64 { return int64(len(p.reads)) * keptPerRead }

type postponedRead struct {
	view mvcc.View // the keyspace at this operation of the command
	q    wire.RangeRequest
	to   *mvcc.Result // a part of the command's Result
}

// ReadNext does one of the reads of r.Postponed. It sets that field to nil after the last one. Any
// goroutine may call it. records is a view of the engine from the end of Apply, before the next
// step of a compaction.
func (r *Result) ReadNext(records engine.View) error {
	p := r.Postponed
	next := &p.reads[0]
	got, err := next.view.From(records).Within(&p.allowance).Range(&next.q)
	p.records += len(got.KVs)
	// The allowance does not count short lists, and a txn can have thousands of them.
	if mvcc.Exceeds(err) || mvcc.ListBytes(p.records) > p.allowance.Bytes {
		r.Omitted, r.Postponed = true, nil
		return nil
	}
	if err != nil {
		return err
	}
	*next.to, *next = got, postponedRead{}
	if p.reads = p.reads[1:]; len(p.reads) == 0 {
		r.Loaded, r.Postponed = r.Loaded+p.allowance.Needed, nil
	}
	return nil
}
