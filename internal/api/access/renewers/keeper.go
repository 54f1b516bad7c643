package renewers

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// roundEvery is how long new renewers gather for one entry of the log.
	roundEvery = time.Second
	// inEntry bounds the renewers of one entry, which then has 14 kB.
	inEntry = 256
	// inRound is how many renewers a round sweeps and saves, on average. So a large table costs no
	// more processor time and disk than a small one.
	inRound = 1000
)

// Member is what a Keeper needs of its member.
type Member interface {
	MemberID() cluster.ID
	View() *machine.View
	ProposeMessage(ctx context.Context, kind wire.Kind, m proto.Message) (machine.Result, error)
}

// Keeper announces the new renewers of a table to all members, removes those that have ended, and
// saves the table. Its member must have caught up: it would take a lease that it lacks for ended.
type Keeper struct {
	Table  *Table
	Member Member
	Save   func([]wire.Renewer) error
	Logger *slog.Logger

	mu      sync.Mutex
	closed  bool
	failing bool // the last Save has failed
	full    bool // the last sweep has left no room
}

// Open takes what the last run of the member has saved.
func (k *Keeper) Open(saved []wire.Renewer) {
	k.Table.restore(saved)
	k.Table.sweep(k.Member.View)
	k.Table.Missed() // a crash loses the latest ones
}

// Run works until ctx ends. It may return only when the member has stopped.
func (k *Keeper) Run(ctx context.Context) {
	for pause := 0; clock.Sleep(ctx, clock.UntilNext(roundEvery)) == nil; pause-- {
		news := k.Table.takeWaiting(k.Member.View())
		if pause <= 0 {
			pause = 1 + k.sweepAndSave(false)/inRound
		}
		k.askForMissed(ctx)
		for part := range slices.Chunk(news, inEntry) {
			if k.announce(ctx, part) != nil {
				break // the next renewal of each lease notes it again
			}
		}
	}
}

// Close saves the table for the last time.
func (k *Keeper) Close() {
	k.Table.takeWaiting(k.Member.View())
	k.sweepAndSave(true)
}

// askForMissed makes all members announce each renewer again, at its next renewal.
func (k *Keeper) askForMissed(ctx context.Context) {
	v := k.Member.View()
	// A learner asks when it is a voter. It may be a trial beside etcd, which warns of each entry.
	if me, _ := v.Cluster.Member(k.Member.MemberID()); me.IsLearner {
		return
	}
	due := k.Table.takeMissed() && v.Auth.Enabled && v.Leases.Len() > 0
	if due && k.announce(ctx, nil) != nil {
		k.Table.Missed()
	}
}

// announce writes a login without a user. etcd and earlier releases refuse it without an effect.
func (k *Keeper) announce(ctx context.Context, news []wire.Renewer) error {
	entry := &pb.InternalAuthenticateRequest{SimpleToken: wire.FormatRenewers(news)}
	_, err := k.Member.ProposeMessage(ctx, wire.KindAuthenticate, entry)
	return err
}

func (k *Keeper) sweepAndSave(last bool) (size int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		return 0
	}
	k.closed = last
	size = k.Table.sweep(k.Member.View)
	if size == wire.MaxRenewers && !k.full {
		k.Logger.Warn("too many leases are renewed with simple tokens: the clients of further "+
			"ones must log in again after a restart of a member", "limit", size)
	}
	k.full = size == wire.MaxRenewers
	if all, changed := k.Table.takeUnsaved(k.failing); changed {
		err := k.Save(all)
		if err != nil && !k.failing {
			k.Logger.Warn("failed to save which tokens renew leases", "error", err.Error())
		}
		k.failing = err != nil
	}
	return size
}
