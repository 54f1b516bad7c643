package datadir

import (
	"context"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Replay is a source of a restore that fills the empty database itself. It may keep temporary files
// in dir until it returns.
type Replay func(ctx context.Context, dir string, eng engine.Engine) (Replayed, error)

// Replayed is the result of a Replay. Cluster and Raise replace those of the Restoration, because
// they may depend on where the replay ends.
type Replayed struct {
	Machine *machine.Machine
	Cluster cluster.ID
	Raise   uint64
}

func (r *restore) fromReplay(ctx context.Context) error {
	if err := r.begin(); err != nil {
		return err
	}
	return r.write(func(eng engine.Engine) error {
		got, err := r.Replay(ctx, r.dir.unfinished(), eng)
		if err != nil {
			return err
		}
		r.Cluster, r.Raise = got.Cluster, got.Raise
		r.result = &Restored{Keys: got.Machine.View().KV.Keys()}
		return r.giveToCluster(got.Machine)
	})
}
