package render

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// part is a range that a target has asked for.
type part struct {
	denied error // the user may not read the range, so the follower lacks it
	used   bool  // in this round
}

// keyCopy has the keys that the files need, all of one revision. It gives the follower a range when
// a target first asks for it: only the run of a template shows which services it needs.
type keyCopy struct {
	client   *client.Client
	follower *follow.Follower
	parts    map[follow.Range]*part

	deleted map[string]bool // the keys whose deletion the follower has seen since the last round
	behind  bool            // the follower has given an error, and no update since
	// failure is why this round gets no more keys. A missing permission belongs to its part.
	failure error
}

func newKeyCopy(c *client.Client) *keyCopy {
	return &keyCopy{client: c, follower: c.Follower(follow.Config{}),
		parts: map[follow.Range]*part{}, deleted: map[string]bool{}}
}

func isDenied(err error) bool { return errors.Is(err, rpctypes.ErrPermissionDenied) }

// read returns the keys of a range in their order.
func (k *keyCopy) read(ctx context.Context, want follow.Range) ([]*client.KeyValue, error) {
	whole := k.widestRange(want)
	if k.parts[whole] == nil {
		if k.failure != nil {
			return nil, k.failure
		}
		err := k.follower.Add(ctx, whole)
		if err != nil {
			err = fmt.Errorf("read %q: %w", whole.From, err)
		}
		if err != nil && !isDenied(err) {
			k.failure = err
			return nil, err
		}
		k.parts[whole] = &part{denied: err}
	}
	k.parts[whole].used = true
	return want.Of(k.follower.Keys(whole)), k.parts[whole].denied
}

// past reads earlier revisions.
func (k *keyCopy) past(ctx context.Context) loss.History { return loss.HistoryOf(ctx, k.client) }

// widestRange returns the range that answers for another one. Narrower ones fall out of use.
func (k *keyCopy) widestRange(want follow.Range) follow.Range {
	for r, p := range k.parts {
		if p.denied == nil && r.Covers(want) {
			want = r
		}
	}
	return want
}

// poll brings the copy to the newest revision that the watches have shown. A round must not run
// meanwhile.
func (k *keyCopy) poll(ctx context.Context) (changed bool, _ error) {
	// A member without a leader would be silent while the others have changes.
	update, err := k.follower.Poll(client.WithRequireLeader(ctx))
	switch {
	case isDenied(err): // the next round finds out which ranges the user may still read
		k.drop(func(*part) bool { return true })
	case err != nil:
		k.behind = true
	case update.Revision != 0:
		k.behind = false
	}
	for _, c := range update.Changes {
		k.deleted[string(c.KV.Key)] = c.Kind == follow.Deleted
	}
	return len(update.Changes) > 0, err
}

func (k *keyCopy) beginRound() {
	k.failure = nil
	for _, p := range k.parts {
		p.used = false
	}
}

// endRound drops the parts that no file has needed.
func (k *keyCopy) endRound() {
	k.deleted = map[string]bool{}
	k.drop(func(p *part) bool { return !p.used })
}

// forgetRefusals lets the next round ask again: the user may have got the permission.
func (k *keyCopy) forgetRefusals() {
	k.drop(func(p *part) bool { return p.denied != nil })
}

func (k *keyCopy) drop(unwanted func(*part) bool) {
	following := false
	for r, p := range k.parts {
		if unwanted(p) {
			k.follower.Remove(r)
			delete(k.parts, r)
		} else if p.denied == nil {
			following = true
		}
	}
	k.behind = k.behind && following // the next range is read at the current revision
}
