package host

import (
	"context"
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Stop ends all goroutines, makes the state durable and closes what Start took over.
func (h *Host) Stop() error {
	var err error
	h.life.stopped.Do(func() {
		h.HandOver()
		h.life.cancel() // the loop answers all callers
		h.transport.Stop()
		h.life.wait()
		h.log.drain()
		h.saveProgress(h.rounds.r.Witness().Others)
		h.saveNotes()
		h.saveQuarantine()
		if err = h.finish(); vfs.IsNoSpace(err) {
			err = nil // the next start replays the log
		}
		err = errors.Join(err, h.received.close(), h.retired.close(),
			h.machine().Engine().Close(), h.log.wal.Close())
	})
	return err
}

// finish makes the database durable and marks that in the log, so that the next start has nothing
// to replay. Stop calls it when all goroutines have ended.
func (h *Host) finish() error {
	if h.life.failed() != nil || h.log.abandoned.Load() {
		return nil
	}
	v := h.View()
	if err := h.machine().Engine().Flush(); err != nil {
		return err
	}
	h.rounds.r.Flushed(h.now(), v)
	var out replica.Output
	if err := h.rounds.r.Work(h.now(), &out); err != nil {
		return err
	}
	var w replica.Write
	for left := out.Append; len(left) > 0; {
		left = w.Next(left)
		if err := h.write(&w); err != nil {
			return err
		}
	}
	return nil
}

// HandOver gives leadership to another voter, if this member leads and there is one. Stop calls it,
// too. Call it before clients are sent to other members, which refuse some calls without a leader.
func (h *Host) HandOver() {
	if !h.IsLeader() || h.Failed() != nil || h.DataLoss() != nil {
		return
	}
	t := h.ticket()
	t.Deadline = h.now() + h.electionTimeout()
	_, err := h.requestWith(context.Background(), t, func(r *replica.Replica, t *replica.Ticket) {
		r.MoveLeader(t, 0)
	})
	if err != nil {
		h.cfg.Logger.Warn("leadership was not taken over in time", "error", err.Error())
		return
	}
	time.Sleep(h.cfg.Linger(h.abilities()))
}
