package host

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxLongAnswers is the number of long answers that wait for answerReader. Each one keeps an old
// state in memory and on the disk. So the applier waits when there are more.
const maxLongAnswers = 16

var errAnswerDamaged = status.Error(codes.DataLoss, "cairn: this request was executed, but the "+
	"member cannot read its answer: its database is damaged")

// longAnswer is the answer to a write whose records are not read yet.
type longAnswer struct {
	ticket  *replica.Ticket
	result  machine.Result
	records engine.View // so that no compaction removes a record of the answer
	moment  mvcc.Moment // when the answer began to hold the memory of the keyspace
}

// answerShort is answer for the applier. It returns the long answers, which need their records.
func (h *Host) answerShort(all []replica.Answer) (long []*longAnswer) {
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
	return long
}

// answerLong gives long answers from the applier to answerReader.
func (h *Host) answerLong(long []*longAnswer) {
	for _, a := range long {
		a.records, a.moment = h.machine().Engine().View(), h.KV().Moment()
		h.longAnswers <- a
	}
}

// answerReader is the goroutine that reads the records of long answers. It reads one answer at a
// time, which bounds the memory. It ends after the applier.
func (h *Host) answerReader() {
	for a := range h.longAnswers {
		end := replica.Answer{Ticket: a.ticket, Result: &a.result}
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
	for first := true; a.result.Postponed != nil; first = false {
		switch {
		case h.life.ctx.Err() != nil:
			return wire.ErrStopped
		case h.now() >= a.ticket.Deadline: // a txn can ask for hours of reads
			return wire.ErrTimeout
		case !first && a.result.Postponed.KeepsIndex() && a.moment.Outdated(h.KV()):
			// The answer holds too much old memory. The first read runs in any case, because a
			// large deletion itself frees that much.
			return wire.ErrAnswerUnreadable
		}
		if err := a.result.ReadNext(a.records); err != nil {
			h.cfg.Logger.Warn("the answer to a write cannot be read",
				"revision", a.result.Rev, "error", err.Error())
			if engine.IsDamage(err) {
				return errAnswerDamaged
			}
			return wire.ErrAnswerUnreadable
		}
	}
	return nil
}
