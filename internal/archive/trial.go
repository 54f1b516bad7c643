package archive

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// trialEngine can hold commits back.
type trialEngine struct {
	engine.Engine
	holds bool
	held  []engine.Batch // of one entry
}

func (e *trialEngine) Commit(b engine.Batch) error {
	if !e.holds {
		return e.Engine.Commit(b)
	}
	e.held = append(e.held, b)
	return nil
}

// applyUnlessWrite applies an entry only if it makes no revision. Only the machine can tell: a txn
// or a deletion may change nothing. So the entry runs, and the database gets its changes later.
func (r *Reader) applyUnlessWrite(e *raftpb.Entry) error {
	revision := r.View().KV.Rev()
	r.trial.holds = true
	if err := r.machine.Replay([]*raftpb.Entry{e}); err != nil {
		return err
	}
	held := r.trial.held
	r.trial.holds, r.trial.held = false, nil
	if r.View().KV.Rev() != revision {
		return r.openMachine(r.settings)
	}
	for _, b := range held {
		if err := r.engine.Commit(b); err != nil {
			return err
		}
	}
	return tidy(r.machine)
}
