package machine

import (
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// minAnswerBytes is how many bytes one answer may always read from the engine.
	minAnswerBytes = 32 << 20
	// shortAnswer is the number of keys in ranges that Apply may read for one answer.
	// All other writes wait meanwhile.
	shortAnswer = 64
	// keptPerRead estimates the bytes that one postponed read holds. The next write copies some
	// nodes of the index, and the read keeps the old ones.
	keptPerRead = 4 << 10
)

// answers limits the memory for the records that commands return. A small command can ask for more
// than the memory holds. It must not stop every member, and again at each start. So it takes effect
// without its answer.
type answers struct {
	limit    int64 // for one answer
	postpone bool  // Effects.Postpone
	kept     int64 // bytes that the postponed reads of earlier commands keep

	// These fields belong to the present command.
	loaded    int64      // bytes that Apply has read from the engine
	omitted   bool       // its answer is incomplete
	keys      int        // that Apply has read in ranges
	postponed *Postponed // nil if Apply has read everything
	lastLater bool       // its last read is postponed
}

func (a *answers) beginBatch(kv mvcc.View, postpone bool) {
	limit := (kv.Memory().Budget + kv.Unused()) / 2
	*a = answers{limit: max(limit, minAnswerBytes), postpone: postpone}
}

func (a *answers) endCommand(r *Result) {
	r.Omitted, r.Loaded = a.omitted, a.loaded
	if !a.omitted && a.postponed != nil {
		r.Postponed = a.postponed
		a.kept += a.postponed.kept
	}
	*a = answers{limit: a.limit, postpone: a.postpone, kept: a.kept}
}

// full reports whether the postponed reads keep so much that the batch must end.
func (a *answers) full() bool { return a.kept > a.limit/4 }

// later postpones a read that keeps some bytes of the index.
func (a *answers) later(read postponedRead, keeps int64) {
	if a.postponed == nil {
		a.postponed = &Postponed{allowance: mvcc.Allowance{Bytes: a.limit}}
	}
	p := a.postponed
	p.reads, p.kept = append(p.reads, read), p.kept+keeps
	a.lastLater, a.omitted = true, p.kept > a.limit
}

// prevGoesTo names the place for the previous record of the put that a txn has just executed.
func (a *answers) prevGoesTo(prev *wire.KV) {
	if a.lastLater {
		a.postponed.reads[len(a.postponed.reads)-1].prev = prev
	}
}

// complete reports whether the answer of the present command has all its records.
func (a *answers) complete() bool { return !a.omitted && a.postponed == nil }

// isLong reports whether a read is too long for Apply. It counts the keys of a short one.
func (a *answers) isLong(v mvcc.View, q *wire.RangeRequest) bool {
	if q.Revision > 0 || q.Target == wire.SortByValue {
		return true // it may need the disk to find its records
	}
	if _, single := wire.ParseRange(q.Key, q.End).Single(); single {
		return false
	}
	n := v.Visits(q)
	if a.keys+n > shortAnswer {
		return true
	}
	a.keys += n
	return false
}

// read reads records for the answer of a command. The result is incomplete if the read is
// postponed, or if the answer is omitted. An error means that the engine has failed. With
// Effects.Postpone it never reads the engine, so a damaged record cannot stop the member.
func (m *Machine) read(q *wire.RangeRequest) (res *mvcc.Result, err error) {
	a, v, res := &m.answers, m.kv.Peek(), new(mvcc.Result)
	switch a.lastLater = false; {
	case a.omitted:
	case !a.postpone:
		allowance := mvcc.Allowance{Bytes: a.limit, Needed: a.loaded}
		if *res, err = v.Within(&allowance).Range(q); mvcc.Exceeds(err) {
			a.omitted = true
			return res, nil
		}
		a.loaded = allowance.Needed
	case a.isLong(v, q):
		a.later(postponedRead{view: m.kv.Keep(), q: new(*q), to: res}, keptPerRead)
	default:
		var whole bool
		if *res, whole, err = v.RangeInMemory(q); !whole {
			a.later(postponedRead{view: v.WithoutIndex(), to: res}, 0)
		}
	}
	return res, err
}

// Postponed has the slow reads for the answer of one command. They do not change the state, so only
// the member of the caller needs them, and other writes need not wait for them.
type Postponed struct {
	reads     []postponedRead
	allowance mvcc.Allowance
	records   int   // in the results so far
	kept      int64 // bytes of the index that the reads keep
}

type postponedRead struct {
	view mvcc.View          // the keyspace at this operation of the command
	q    *wire.RangeRequest // nil if to lacks only values
	to   *mvcc.Result       // a part of the command's Result
	prev *wire.KV           // of prevGoesTo
}

func (x *postponedRead) do(records engine.View, a *mvcc.Allowance) (err error) {
	v := x.view.From(records).Within(a)
	if x.q == nil {
		return v.LoadValues(x.to)
	}
	*x.to, err = v.Range(x.q)
	return err
}

// KeepsIndex reports whether the reads keep an old state of the index in memory.
func (p *Postponed) KeepsIndex() bool { return p.kept > 0 }

// ReadNext does one of the reads of r.Postponed. It sets that field to nil after the last one. Any
// goroutine may call it. records is a view of the engine from the end of Apply, before the next
// step of a compaction.
func (r *Result) ReadNext(records engine.View) error {
	p := r.Postponed
	next := &p.reads[0]
	err := next.do(records, &p.allowance)
	p.records += len(next.to.KVs)
	// The allowance does not count short lists, and a txn can have thousands of them.
	if mvcc.Exceeds(err) || mvcc.ListBytes(p.records) > p.allowance.Bytes {
		r.Omitted, r.Postponed = true, nil
		return nil
	}
	if err != nil {
		return err
	}
	if r.Kind == wire.KindPut {
		next.prev = &r.Prev // only now, because callers copy a Result
	}
	if next.prev != nil {
		*next.prev = next.to.KVs[0]
	}
	*next = postponedRead{}
	if p.reads = p.reads[1:]; len(p.reads) == 0 {
		r.Loaded, r.Postponed = r.Loaded+p.allowance.Needed, nil
	}
	return nil
}
