package host

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxLongAnswers is the number of long answers that wait for answerReader. Each one keeps an old
// state in memory and on the disk. So the applier waits when there are more.
const maxLongAnswers = 16

// maxColdAnswers is the same for answers that lack only a few evicted values. They keep no old
// index, so that many can wait for a slow disk without a delay for other writes or answers.
const maxColdAnswers = 1 << 14

var errAnswerDamaged = status.Error(codes.DataLoss, "cairn: this request was executed, but the "+
	"member cannot read its answer: its database is damaged")

// longAnswer is the answer to a write whose records are not read yet.
type longAnswer struct {
	replica.LongAnswer
	records engine.View // so that no compaction removes a record of the answer
}

// answerShort is answer for the applier. It returns the long answers, which need their records.
func (h *Host) answerShort(all []replica.Answer) (long []*longAnswer) {
	short := all[:0]
	for _, a := range all {
		if a.Result == nil || a.Result.Postponed == nil {
			short = append(short, a)
		} else {
			long = append(long, &longAnswer{
				LongAnswer: replica.LongAnswer{Ticket: a.Ticket, Result: *a.Result}})
		}
	}
	answer(short)
	clear(all[len(short):])
	return long
}

// answerLong gives long answers from the applier to answerReader.
func (h *Host) answerLong(long []*longAnswer) {
	for _, a := range long {
		a.records, a.Moment = h.machine().Engine().View(), h.KV().Moment()
		if a.Result.Postponed.KeepsIndex() {
			h.longAnswers <- a
		} else {
			h.coldAnswers <- a
		}
	}
}

// answerReader is the goroutine that reads the records of long answers. It reads one answer at a
// time, which bounds the memory. It ends after the applier.
func (h *Host) answerReader(answers <-chan *longAnswer) {
	for a := range answers {
		end := replica.Answer{Ticket: a.Ticket, Result: &a.Result}
		if end.Err = h.readRecords(a); end.Err != nil {
			end.Result = nil
		}
		answer([]replica.Answer{end})
	}
}

// readRecords completes an answer. Each of its errors tells a client that the write may have taken
// effect.
func (h *Host) readRecords(a *longAnswer) error {
	defer a.records.Release()
	for a.Result.Postponed != nil {
		if h.life.ctx.Err() != nil {
			return wire.ErrStopped
		}
		if err := a.MayRead(h.now(), h.KV()); err != nil {
			return err
		}
		if err := a.Result.ReadNext(a.records); err != nil {
			h.cfg.Logger.Warn("the answer to a write cannot be read",
				"revision", a.Result.Rev, "error", err.Error())
			if engine.IsDamage(err) {
				return errAnswerDamaged
			}
			return wire.ErrAnswerUnreadable
		}
	}
	return nil
}
