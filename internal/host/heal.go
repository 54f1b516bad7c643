package host

import (
	"cmp"
	"context"
	"io"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Fetch gets a database from a member, by one of its peer URLs, and the index it belongs to.
type Fetch func(ctx context.Context, url string) (index uint64, image io.ReadCloser, err error)

// Heal replaces this member's database by a copy of another member's. It carries out the steps that
// integrity.Heal chooses.
func (h *Host) Heal(ctx context.Context, fetch Fetch) error {
	failed, halted := h.Failed, h.halted()
	if halted {
		failed = h.life.failed
	}
	if err := failed(); err != nil {
		return err
	}
	defer h.shared.HoldLog()()
	heal := integrity.NewHeal(integrity.HealConfig{ID: h.cfg.MemberID, Leader: h.Leader(),
		Chunk: replayChunk, Halted: halted, Moves: h.moves}, h.View())
	var resume func()
	defer func() {
		if resume != nil {
			resume()
		}
	}()
	next := func(err error) {
		heal.GiveUp(cmp.Or(failed(), ctx.Err()))
		heal.Next(h.View(), err)
		replaces := heal.Step == integrity.HealUse || heal.Step == integrity.HealInstall
		if replaces && resume == nil && h.cfg.LocalHistory != nil {
			resume = h.cfg.LocalHistory.Forget()
		}
	}
	paused := func() {
		next(nil)
		for heal.Paused {
			next(h.healStep(ctx, heal, fetch))
		}
	}
	for heal.Step != integrity.HealDone {
		if heal.Step != integrity.HealPause {
			next(h.healStep(ctx, heal, fetch))
		} else if err := h.onApplier(ctx, paused); err != nil {
			next(err)
		}
	}
	return heal.Err
}

func (h *Host) healStep(ctx context.Context, heal *integrity.Heal, fetch Fetch) (err error) {
	switch mc := heal.Database; heal.Step {
	case integrity.HealFetch:
		heal.Database, err = h.fetchFrom(ctx, fetch, heal.Source.URL)
	case integrity.HealAwait:
		err = h.effective.await(ctx, h.life.stop, mc.Applied())
	case integrity.HealFollow:
		var entries []*raftpb.Entry
		if entries, err = heal.Entries(h.log.wal); err == nil {
			err = mc.Replay(entries)
		}
	case integrity.HealFlush:
		err = mc.Engine().Flush()
	case integrity.HealUse:
		err = h.cfg.Stores.Use(mc)
	case integrity.HealReplace:
		h.replace(mc)
		h.cfg.Logger.Warn("the database was exchanged for that of another member",
			"index", heal.Index, "revision", h.KV().Rev())
	case integrity.HealInstall:
		err = h.installCopy(ctx, mc)
	case integrity.HealCompare:
		_, err = h.request(ctx, func(r *replica.Replica, t *replica.Ticket) {
			r.CompareData(h.now(), t)
		})
	case integrity.HealEndAlarm:
		_, err = h.ProposeMessage(ctx, wire.KindAlarm, heal.Alarm())
	case integrity.HealFail:
		h.fail(false, engineError(heal.Err))
	case integrity.HealRemove:
		h.remove(mc)
	}
	return err
}

func (h *Host) fetchFrom(ctx context.Context, fetch Fetch, url string) (*machine.Machine, error) {
	index, image, err := fetch(ctx, url)
	if err != nil {
		return nil, err
	}
	defer image.Close()
	if _, err := h.offerSnapshot(ctx, nil); err != nil {
		return nil, err
	}
	mc, err := h.cfg.Stores.Receive(ctx, index, h.whileDiskHasRoom(image))
	if e := h.snapshotReceived(nil); e != nil && err == nil { // the member stops
		err = e
		h.remove(mc)
	}
	return mc, err
}
