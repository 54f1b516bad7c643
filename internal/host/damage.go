package host

import (
	"errors"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// own makes this member hear of damage and of a full disk in the database that it uses.
func (h *Host) own(monitor *engine.Monitor) {
	inUse := func() bool { return h.machine().Engine().Monitor() == monitor }
	var telling, dropping atomic.Bool // each mailbox has at most one report
	monitor.SetOwner(engine.Owner{
		AwaitSpace: func() bool { return inUse() && h.awaitSpace() },
		Damaged: func(d *engine.Damage) {
			switch {
			case d.Drop == nil && !telling.Swap(true):
				h.loopBox.put(onLoop{func(r *replica.Replica) {
					if telling.Store(false); inUse() {
						r.Damaged(d)
					}
				}})
			case d.Drop != nil && !dropping.Swap(true):
				h.applies.put(applyWork{call: func() {
					defer dropping.Store(false)
					if inUse() && h.Failed() == nil {
						h.dropSavedIndex(d)
					}
				}})
			}
		},
	})
}

// damageAdvice says what to do about a damaged database.
func damageAdvice(members []cluster.Member, besideEtcd bool) string {
	if besideEtcd {
		return "remove this member, and add it again without its data; it raises no alarm " +
			"beside an etcd"
	}
	if len(members) != 1 {
		return "run `cairn member heal` on this member"
	}

	dump := "cairn dump " + words.ShellWord("")
	if urls := members[0].ClientURLs; len(urls) > 0 {
		dump += " --endpoints " + words.ShellWord(urls[0])
	}
	return "do not stop this member, because it may not start again. First save the keys on " +
		"another disk with `" + dump + " > rescued.jsonl`, then rescue it " +
		"(docs/guide/damaged-data.md)"
}

func (h *Host) dropSavedIndex(d *engine.Damage) {
	h.cfg.Logger.Warn("the saved index is damaged, and is made anew: no data is lost",
		"error", d.Cause.Error())
	if err := h.machine().DropSavedIndex(d); err != nil {
		h.cfg.Logger.Warn("failed to delete the saved index", "error", err.Error())
	}
}

// haltAt takes an error of the machine, and reports whether it is damage. The member then applies
// nothing until it has another database.
func (h *Host) haltAt(err error) bool {
	d, damaged := errors.AsType[*engine.Damage](err)
	if damaged {
		h.life.halt.Store(d)
		h.loopBox.put(onLoop{func(r *replica.Replica) { r.Halted(d) }})
	}
	return damaged
}

func (h *Host) halted() bool { return h.life.halt.Load() != nil }
