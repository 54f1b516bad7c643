package machine

import (
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// minAnswerBytes is how many bytes the answers of one batch may always read from the engine.
const minAnswerBytes = 32 << 20

// answers limits the memory for the records that commands return. A small command can ask for more
// than the memory holds. It must not stop every member, and again at each start. So it takes effect
// without its answer.
type answers struct {
	batch   mvcc.Allowance
	before  int64 // batch.Needed before the present command
	omitted bool  // the answer of the present command is incomplete
}

func (a *answers) beginBatch(budget int64) {
	*a = answers{batch: mvcc.Allowance{Bytes: max(budget/2, minAnswerBytes)}}
}

func (a *answers) endCommand(r *Result) {
	r.Omitted, r.Loaded = a.omitted, a.batch.Needed-a.before
	a.omitted, a.before = false, a.batch.Needed
}

// read reads records for the answer of a command. An error means that the engine has failed.
func (m *Machine) read(q *wire.RangeRequest) (mvcc.Result, error) {
	a := &m.answers
	if a.omitted {
		return mvcc.Result{}, nil
	}
	needed := a.batch.Needed
	res, err := m.kv.Peek().Within(&a.batch).Range(q)
	if mvcc.Exceeds(err) {
		a.omitted, a.batch.Needed = true, needed
		return mvcc.Result{}, nil
	}
	return res, err
}
