package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Fetch gets a database from a member, by one of its peer URLs, and the index it belongs to.
type Fetch func(ctx context.Context, url string) (index uint64, image io.ReadCloser, err error)

// Heal replaces this member's database by a copy of another member's.
func (h *Host) Heal(ctx context.Context, fetch Fetch) error {
	work := healer{member: h, id: h.cfg.MemberID, moves: h.moves, fetch: fetch, log: h.log.wal,
		stores: h.cfg.Stores, localHistory: h.cfg.LocalHistory, shared: h.shared, life: h.life,
		logger: h.cfg.Logger, disks: h.disks, effective: &h.effective, received: &h.received}
	return work.run(ctx)
}

// healedMember is what a healer needs of the running member.
type healedMember interface {
	View() *machine.View
	Leader() cluster.ID
	Failed() error
	halted() bool
	now() time.Duration
	RequestTimeout() time.Duration

	// These reach the cluster, the replica and the applier.
	Read(context.Context) error
	ProposeMessage(context.Context, wire.Kind, proto.Message) (machine.Result, error)
	request(context.Context, func(*replica.Replica, *replica.Ticket)) (replica.Answer, error)
	inRound(context.Context, func(*replica.Replica)) error
	onApplier(context.Context, func()) error

	// A heal shares these steps with a snapshot of raft.
	offerSnapshot(context.Context, *raftpb.Message) (wanted bool, _ error)
	snapshotReceived(*raftpb.Message) error
	replace(*machine.Machine)
	remove(*machine.Machine)
	fail(ofLog bool, err error)
}

// healer carries out the steps that integrity.Heal chooses.
type healer struct {
	member       healedMember
	id           cluster.ID
	moves        map[cluster.ID][]string
	fetch        Fetch
	log          *wal.Log
	stores       Stores
	localHistory LocalHistory // it may be nil
	shared       *replica.Shared
	life         *lifecycle
	logger       *slog.Logger
	disks        *diskGauge
	effective    *milestone
	received     *received
}

func (h *healer) run(ctx context.Context) error {
	failed, halted := h.member.Failed, h.member.halted()
	if halted {
		failed = h.life.failed
	}
	if err := failed(); err != nil {
		return err
	}
	defer h.shared.HoldLog()()
	heal := integrity.NewHeal(integrity.HealConfig{ID: h.id, Leader: h.member.Leader(),
		Chunk: replayChunk, Halted: halted, Moves: h.moves}, h.member.View())
	var resume func()
	defer func() {
		if resume != nil {
			resume()
		}
	}()
	next := func(err error) {
		heal.GiveUp(cmp.Or(failed(), ctx.Err()))
		heal.Next(h.member.View(), err)
		replaces := heal.Step == integrity.HealUse || heal.Step == integrity.HealInstall
		if replaces && resume == nil && h.localHistory != nil {
			resume = h.localHistory.Forget()
		}
	}
	paused := func() {
		next(nil)
		for heal.Paused {
			next(h.step(ctx, heal))
		}
	}
	for heal.Step != integrity.HealDone {
		if heal.Step != integrity.HealPause {
			next(h.step(ctx, heal))
		} else if err := h.member.onApplier(ctx, paused); err != nil {
			next(err)
		}
	}
	return heal.Err
}

func (h *healer) step(ctx context.Context, heal *integrity.Heal) (err error) {
	switch mc := heal.Database; heal.Step {
	case integrity.HealFetch:
		heal.Database, err = h.fetchFrom(ctx, heal.Source.URL)
	case integrity.HealAwait:
		err = h.effective.await(ctx, h.life.stop, mc.Applied())
	case integrity.HealFollow:
		var entries []*raftpb.Entry
		if entries, err = heal.Entries(h.log); err == nil {
			err = mc.Replay(entries)
		}
	case integrity.HealFlush:
		err = mc.Engine().Flush()
	case integrity.HealUse:
		err = h.stores.Use(mc)
	case integrity.HealReplace:
		h.member.replace(mc)
		h.logger.Warn("the database was exchanged for that of another member",
			"index", heal.Index, "revision", h.member.View().KV.Rev())
	case integrity.HealInstall:
		err = h.installCopy(ctx, mc)
	case integrity.HealCompare:
		_, err = h.member.request(ctx, func(r *replica.Replica, t *replica.Ticket) {
			r.CompareData(h.member.now(), t)
		})
	case integrity.HealEndAlarm:
		_, err = h.member.ProposeMessage(ctx, wire.KindAlarm, heal.Alarm())
	case integrity.HealFail:
		h.member.fail(false, engineError(heal.Err))
	case integrity.HealRemove:
		h.member.remove(mc)
	}
	return err
}

func (h *healer) fetchFrom(ctx context.Context, url string) (*machine.Machine, error) {
	index, image, err := h.fetch(ctx, url)
	if err != nil {
		return nil, err
	}
	defer image.Close()
	if _, err := h.member.offerSnapshot(ctx, nil); err != nil {
		return nil, err
	}
	mc, err := h.stores.Receive(ctx, index, h.disks.whileDiskHasRoom(image))
	if e := h.member.snapshotReceived(nil); e != nil && err == nil { // the member stops
		err = e
		h.member.remove(mc)
	}
	return mc, err
}

// installCopy is the step integrity.HealInstall.
func (h *healer) installCopy(ctx context.Context, mc *machine.Machine) (err error) {
	v := mc.View()
	if stopped := h.member.inRound(context.Background(), func(r *replica.Replica) {
		if err = r.InstallCopy(v); err == nil {
			h.received.put(v.Applied, mc)
		}
	}); stopped != nil {
		return errors.Join(stopped, mc.Engine().Close())
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, h.member.RequestTimeout())
	defer cancel()
	if err := h.effective.await(ctx, h.life.stop, v.Applied); err != nil {
		return fmt.Errorf("the database of the other member is not in use yet: %w", err)
	}
	return h.member.Read(ctx) // so that the view has this member's last alarm
}
