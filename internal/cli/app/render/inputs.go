package render

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/app/render/confd"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// inputs gives keys to one run of a template, and remembers them.
type inputs struct {
	keys  *keyCopy
	reads map[query]answer // as the cluster has them

	identity  *secrets.Identity
	hasSecret bool // it has decrypted a value
}

// query names a key and all below it, or only those below it.
type query struct {
	key      string
	withRoot bool
	services bool // the key is a folder of services, or empty for all keys
}

type answer struct {
	kvs        []*client.KeyValue
	rootDenied bool
	err        error
}

// Tree implements confd.Source.
func (in *inputs) Tree(ctx context.Context, key string) ([]*client.KeyValue, bool, error) {
	a := in.read(ctx, query{key: key, withRoot: true})
	if a.err != nil {
		return nil, a.rootDenied, a.err
	}
	a.kvs = slices.DeleteFunc(slices.Clone(a.kvs), loss.IsConfirmation)
	kvs, err := in.identity.Decrypt(a.kvs)
	in.hasSecret = in.hasSecret || (err == nil && !slices.Equal(kvs, a.kvs))
	return kvs, a.rootDenied, err
}

// Below implements confd.Source.
func (in *inputs) Below(ctx context.Context, key string) ([]*client.KeyValue, error) {
	a := in.read(ctx, query{key: key})
	return a.kvs, a.err
}

// Services implements confd.Source.
func (in *inputs) Services(ctx context.Context, folder string) ([]*client.KeyValue, error) {
	a := in.read(ctx, query{key: folder, services: true})
	if isDenied(a.err) && folder == "" {
		return nil, fmt.Errorf("%w, which is all keys. Or give services a prefix", a.err)
	}
	return a.kvs, a.err
}

func (in *inputs) read(ctx context.Context, q query) answer {
	if in.reads == nil {
		in.reads = map[query]answer{}
	}
	a, known := in.reads[q]
	if !known {
		a = q.ask(ctx, in.keys)
		in.reads[q] = a
	}
	return a
}

func (q query) ranges() (root, below follow.Range) {
	if q.services && q.key == "" {
		return root, follow.Prefix("")
	}
	return follow.Key(q.key), follow.Prefix(strings.TrimSuffix(q.key, "/") + "/")
}

func (q query) ask(ctx context.Context, keys *keyCopy) (a answer) {
	root, below := q.ranges()
	withRoot := q.withRoot && q.key != below.From
	if withRoot {
		// One range for both needs only one watch. It also has neighbours, such as /app-2 for /app.
		kvs, err := keys.read(ctx, follow.Range{From: root.From, To: below.To})
		if !isDenied(err) {
			return answer{kvs: slices.Concat(root.Of(kvs), below.Of(kvs)), err: err}
		}
	}
	a.kvs, a.err = keys.read(ctx, below)
	if isDenied(a.err) {
		a.err = fmt.Errorf("%w: this user needs a role that may read the prefix %q", a.err, below.From)
	}
	if a.err != nil || !withRoot {
		return a
	}
	// A role for the prefix /app/ is usual, and does not cover the key /app.
	kvs, err := keys.read(ctx, root)
	if isDenied(err) {
		return answer{kvs: a.kvs, rootDenied: true}
	}
	return answer{kvs: slices.Concat(kvs, a.kvs), err: err}
}

// changed reports whether the template would get other keys now.
func (in *inputs) changed(ctx context.Context) bool {
	same := func(a, b *client.KeyValue) bool {
		return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.Lease == b.Lease &&
			a.CreateRevision == b.CreateRevision
	}
	for q, old := range in.reads {
		now := q.ask(ctx, in.keys)
		if isDenied(now.err) && isDenied(old.err) { // the template has done without these keys
			continue
		}
		if now.err != nil || old.err != nil || !slices.EqualFunc(now.kvs, old.kvs, same) {
			return true
		}
		in.reads[q] = now // it has the present revisions
	}
	return false
}

// groups returns what the template has read. Of a service, it has used only the instances.
func (in *inputs) groups() (groups []loss.Group) {
	for q, a := range in.reads {
		if a.err != nil { // the user may not read these keys
			continue
		}
		root, below := q.ranges()
		g := loss.Group{Range: below, All: below.Of(a.kvs), Used: below.Of(a.kvs),
			Service: !q.withRoot}
		if !q.withRoot {
			g.Used = slices.DeleteFunc(slices.Clone(g.All), func(kv *client.KeyValue) bool {
				return !confd.IsInstance(kv, q.key, q.services)
			})
		}
		groups = append(groups, g)
		if q.withRoot && !a.rootDenied {
			kvs := root.Of(a.kvs)
			groups = append(groups, loss.Group{Range: root, All: kvs, Used: kvs})
		}
	}
	// Each run has to give the same origin, and the same message.
	slices.SortFunc(groups, func(a, b loss.Group) int { return strings.Compare(a.From, b.From) })
	return groups
}

// failed reports whether some keys are unknown, because a read has failed. A template may do
// without the keys that its user may not read, so only its own error tells of those.
func (in *inputs) failed() bool {
	for _, a := range in.reads {
		if a.err != nil && !isDenied(a.err) {
			return true
		}
	}
	return false
}
