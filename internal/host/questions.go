package host

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	versionWithin = time.Second
	// A hash may take hashWithin, and a second more for each hashRate bytes of the database. The
	// rate is low, because a scan pauses for clients and may wait for other scans.
	hashWithin = 30 * time.Second
	hashRate   = 4 << 20
	// A member that has not reached a revision is asked so many times more, a tick apart.
	behindTries = 50
)

var errNotAsked = errors.New("host: this member cannot ask others")

// ask asks a member what the replica wants to know, and brings back the answer. It has a goroutine
// of its own; the replica asks each member one question of a kind at a time.
func (h *Host) ask(q poll.Question) {
	within := versionWithin
	if q.Kind != poll.AskVersion {
		within = hashWithin + time.Duration(h.Size().InUse/hashRate)*time.Second
	}
	ctx, cancel := context.WithTimeout(h.life.ctx, within)
	defer cancel()
	a := poll.Reply{Question: q, Err: errNotAsked}
	switch {
	case q.Kind == poll.AskHash && q.To == h.cfg.MemberID:
		a.Hash, a.Err = h.HashAfter(ctx, q.Rev, &q.CompactRev)
	case h.cfg.Others != nil:
		_, a.Err = h.askMember(ctx, q.To, func(ctx context.Context, url string) (err error) {
			if q.Kind == poll.AskVersion {
				a.Version, _, err = h.cfg.Others.Version(ctx, url)
				return err
			}
			a.Hash, err = h.askHash(ctx, url, q)
			return err
		})
	}
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.Replied(h.now(), a) }})
}

// askHash asks another member for a hash. The revision is new, so the member may need a moment to
// reach it.
func (h *Host) askHash(
	ctx context.Context, url string, q poll.Question,
) (_ machine.KVHash, err error) {
	for try := 0; ; try++ {
		r := &pb.HashKVResponse{}
		if q.Kind == poll.AskDigest {
			r.Hash, err = h.cfg.Others.Digest(ctx, url, h.cfg.ClusterID, q.Index)
		} else {
			r, err = h.cfg.Others.HashKV(ctx, url, h.cfg.ClusterID, q.Rev, &q.CompactRev)
		}
		if !errors.Is(err, wire.ErrFutureRev) || try == behindTries ||
			h.pause(ctx, h.cfg.Tick) != nil {
			return machine.KVHash{Hash: r.GetHash(), Rev: r.GetHashRevision(),
				CompactRev: r.GetCompactRevision()}, err
		}
	}
}
