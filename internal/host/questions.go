package host

import (
	"context"
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

const (
	versionWithin = time.Second
	hashWithin    = 30 * time.Second
)

var errNotAsked = errors.New("host: this member cannot ask others")

// ask asks a member what the replica wants to know, and brings back the answer. It has a goroutine
// of its own; the replica asks each member one question of a kind at a time.
func (h *Host) ask(q replica.Question) {
	within := versionWithin
	if q.Kind == replica.AskHash {
		within = hashWithin
	}
	ctx, cancel := context.WithTimeout(h.life.ctx, within)
	defer cancel()
	a := replica.Reply{Question: q, Err: errNotAsked}
	switch {
	case q.Kind == replica.AskHash && q.To == h.cfg.MemberID:
		a.Hash, a.Err = h.HashKV(ctx, q.Rev)
	case h.cfg.Others != nil:
		_, a.Err = h.askMember(ctx, q.To, func(ctx context.Context, url string) (err error) {
			if q.Kind == replica.AskVersion {
				a.Version, _, err = h.cfg.Others.Version(ctx, url)
				return err
			}
			r, err := h.cfg.Others.HashKV(ctx, url, h.cfg.ClusterID, q.Rev)
			if err == nil {
				a.Hash = machine.KVHash{Hash: r.Hash, Rev: r.HashRevision,
					CompactRev: r.CompactRevision}
			}
			return err
		})
	}
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.Replied(h.now(), a) }})
}
