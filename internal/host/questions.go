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
	case q.To == h.cfg.MemberID && q.Kind == poll.AskHash:
		a.Hash, a.Err = h.HashAfter(ctx, q.Rev, &q.CompactRev)
	case h.cfg.Others != nil:
		// A member that was removed meanwhile has no URL, and keeps errNotAsked.
		_, _ = h.askMember(ctx, q.To, func(ctx context.Context, url string) error {
			a = h.askPatiently(ctx, url, q)
			return a.Err
		})
	}
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.Replied(h.now(), a) }})
}

// askPatiently gives a member a moment to reach the revision or the entry of a question.
func (h *Host) askPatiently(ctx context.Context, url string, q poll.Question) poll.Reply {
	for try := 0; ; try++ {
		a := h.askOnce(ctx, url, q)
		if !errors.Is(a.Err, wire.ErrFutureRev) || q.Kind == poll.AskReached {
			return a
		}
		if try == behindTries {
			if q.NeedsNewest() {
				a.Newest = poll.Lower
			}
			return a
		}

		err := h.pause(ctx, h.cfg.Tick)
		if err != nil {
			return a
		}
	}
}

func (h *Host) askOnce(ctx context.Context, url string, q poll.Question) poll.Reply {
	a := poll.Reply{Question: q}
	switch {
	case q.Kind == poll.AskVersion:
		a.Version, _, a.Err = h.cfg.Others.Version(ctx, url)
	case q.Kind == poll.AskDigest:
		a.Digest, a.Err = h.cfg.Others.Digest(ctx, url, h.cfg.ClusterID, q.Since, q.Index)
	case q.NeedsNewest():
		a.Hash, a.Newest, a.Err = h.askNewest(ctx, url, q)
	default:
		r, err := h.cfg.Others.HashKV(ctx, url, h.cfg.ClusterID, q.Rev, &q.CompactRev)
		a.Hash, a.Err = hashOf(r), err
	}
	return a
}

// askNewest asks for a hash between two linearizable reads, as poll.Newest describes.
func (h *Host) askNewest(
	ctx context.Context, url string, q poll.Question,
) (none machine.KVHash, _ poll.Newest, _ error) {
	err := h.cfg.Others.CatchUp(ctx, url)
	if err != nil {
		return none, poll.Same, err
	}

	rev := q.Rev
	if cairn, known := h.transport.IsCairn(q.To); known && !cairn && rev == q.CompactRev {
		rev = 0 // for this revision, etcd tells the hash from before the compaction
	}
	r, err := h.cfg.Others.HashKV(ctx, url, h.cfg.ClusterID, rev, &q.CompactRev)
	switch newest := r.GetHeader().GetRevision(); {
	case err != nil, newest == q.Rev:
		return hashOf(r), poll.Same, err
	case newest < q.Rev:
		return none, poll.Same, wire.ErrFutureRev
	}

	err = h.Read(ctx)
	switch {
	case err != nil:
		return none, poll.Same, err
	case rev == 0: // the hash is that of a later revision
		return none, poll.Higher, wire.ErrCompacted
	}
	return hashOf(r), poll.Higher, nil
}

func hashOf(r *pb.HashKVResponse) machine.KVHash {
	return machine.KVHash{Hash: r.GetHash(), Rev: r.GetHashRevision(),
		CompactRev: r.GetCompactRevision()}
}
