package host

import (
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxLongAnswers is the number of long answers that wait for answerReader. Each one keeps an old
// state in memory and on the disk. So the applier waits when there are more.
const maxLongAnswers = 16

// longAnswer is the answer to a write whose records are not read yet.
type longAnswer struct {
	ticket  *replica.Ticket
	result  machine.Result
	records engine.View // so that no compaction removes a record of the answer
}

// answerWrites is answer for the applier. It gives long answers to answerReader.
func (h *Host) answerWrites(all []replica.Answer) {
	var long []*longAnswer
	short := all[:0]
	for _, a := range all {
		if a.Result == nil || a.Result.Postponed == nil {
			short = append(short, a)
		} else {
			long = append(long, &longAnswer{ticket: a.Ticket, result: *a.Result})
		}
	}
	answer(short)
	clear(all[len(short):])
	for _, a := range long {
		a.records = h.machine().Engine().View()
		h.longAnswers <- a
	}
}

// answerReader is the goroutine that reads the records of long answers. It reads one answer at a
// time, which bounds the memory. It ends after the applier.
func (h *Host) answerReader() {
	for a := range h.longAnswers {
		end := replica.Answer{Ticket: a.ticket, Result: &a.result}
		if !h.readRecords(a) {
			end.Result, end.Err = nil, wire.ErrAnswerLost
		}
		answer([]replica.Answer{end})
	}
}

// readRecords completes an answer. It gives up when the host stops, or when a read fails.
func (h *Host) readRecords(a *longAnswer) (ok bool) {
	defer a.records.Release()
	for a.result.Postponed != nil {
		if h.life.ctx.Err() != nil {
			return false
		}
		if err := a.result.ReadNext(a.records); err != nil {
			h.cfg.Logger.Warn("a write has taken effect, but its answer cannot be read",
				"revision", a.result.Rev, "error", err.Error())
			return false
		}
	}
	return true
}
