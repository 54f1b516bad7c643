package undo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/undo/intent"
)

// maxOverwritten bounds the objects for which a plan looks for updates of only the status.
const maxOverwritten = 10_000

// eachReverted calls a function for each key that the chosen revisions have changed. The old value
// is that of the last other write, which may lie between two of these revisions.
func eachReverted(
	ctx context.Context, source Source, read func(Range) bulk.KeyStream, choice Choice,
	each func(difference) error,
) error {
	for _, err := range source.Keys(ctx, choice.Range) { // the source must reach the moment
		if err != nil {
			return err
		}
		break
	}
	changes := &bulk.Spool{Order: func(a, b bulk.Write) int {
		return cmp.Or(bulk.ByKey(a, b), cmp.Compare(a.Seen, b.Seen))
	}}
	defer changes.Close()
	var ordinary Revisions           // the chosen ones with a key that is no lock or instance
	overwritten := map[string]bool{} // objects of Kubernetes
	parts := changedParts{whole: choice.Range, exact: map[string]bool{}}
	err := source.Changes(ctx, choice.Range, func(c Change) error {
		if c.Revision < choice.Revisions.First() || !choice.has(c.Kv.Key) {
			return nil
		}
		if choice.Revisions.Has(c.Revision) {
			parts.add(string(c.Kv.Key))
		}
		if c.Revision > ordinary.Last() && choice.Revisions.Has(c.Revision) &&
			cmp.Or(roleOf(c.Kv), roleOf(c.Previous)) == "" {
			ordinary.Add(c.Revision, c.Revision)
		}
		w := bulk.Write{Key: string(c.Kv.Key)}
		switch {
		case c.changesNothing():
			w.Harmless = true
		case !choice.Revisions.Has(c.Revision):
			// An update of the status follows each change of a Deployment.
			w.Harmless = overwritten[w.Key] &&
				intent.OnlyStatusDiffers(w.Key, c.Previous.GetValue(), c.Kv.Value)
		case c.Previous != nil:
			w = bulk.Restoring(c.Previous)
			if len(overwritten) < maxOverwritten && intent.RootOf(w.Key, c.Kv.Value) != "" {
				overwritten[w.Key] = true
			}
		case c.Deleted || c.Kv.Version > 1:
			return fmt.Errorf("%w: the value of %q before revision %d", ErrIncomplete, w.Key,
				c.Revision)
		}
		w.Seen, w.Delete = c.Revision, c.Deleted
		return changes.Add(w)
	})
	if err != nil {
		return err
	}
	var key keyChanges // JoinKeys does not read ahead, so this belongs to the key that it gives
	touched := bulk.StreamOf(func(yield func(*client.KeyValue) error) error {
		return eachKeyChanges(changes, choice.Revisions, func(k keyChanges) error {
			key = k
			return yield(&client.KeyValue{Key: []byte(k.last.Key)})
		})
	})
	return bulk.JoinKeys(touched, parts.keys(read), func(changed, now *client.KeyValue) error {
		if changed == nil {
			return nil
		}
		d := key.against(now)
		if !ordinary.Has(key.start.Seen) && choice.passesOver(key.start, d) {
			return nil
		}
		return each(d)
	})
}

// maxChangedParts bounds the reads that take the place of one read of the whole prefix.
const maxChangedParts = 8

// changedParts has the keys and folders of a prefix that some revisions have changed. The two sides
// of a small move may have nothing in common but the whole store.
type changedParts struct {
	whole Range
	exact map[string]bool // by name: whether it is a key
}

func (p changedParts) add(key string) {
	if len(p.exact) > maxChangedParts {
		return
	}
	rest := strings.TrimPrefix(key, p.whole.Prefix)
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		p.exact[key[:len(key)-len(rest)+i+1]] = false
	} else {
		p.exact[key] = true
	}
}

// keys returns at least the present keys of the parts.
func (p changedParts) keys(read func(Range) bulk.KeyStream) bulk.KeyStream {
	if len(p.exact) > maxChangedParts {
		return read(p.whole)
	}
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		for _, name := range slices.Sorted(maps.Keys(p.exact)) {
			part := Range{Prefix: name, Exact: p.exact[name], Match: p.whole.Match}
			if err := bulk.EachKey(read(part), each); err != nil {
				return err
			}
		}
		return nil
	})
}

// passesOver reports whether a lock or an instance has only changed in the middle of a span. The
// span of a run includes such revisions to stay short, and they are no part of the mistake.
func (c Choice) passesOver(change bulk.Write, d difference) bool {
	owned := cmp.Or(roleOf(d.now), roleOf(d.old)) != ""
	inside := c.Revisions.Has(change.Seen-1) && c.Revisions.Has(change.Seen+1)
	return owned && inside && !c.names(change.Key)
}

// keyChanges sums up the changes of one key. Of each change, Seen is the revision, and Delete the
// kind. The other fields are those of the version that it has replaced.
type keyChanges struct {
	start    bulk.Write // of the last unbroken sequence of chosen changes
	last     bulk.Write
	unbroken bool // that sequence reaches to the last change
}

func eachKeyChanges(changes *bulk.Spool, chosen Revisions, each func(keyChanges) error) error {
	var k keyChanges
	finish := func() error {
		if k.start.Seen == 0 {
			return nil
		}
		return each(k)
	}
	err := changes.Each(func(w bulk.Write) error {
		if w.Key != k.last.Key {
			if err := finish(); err != nil {
				return err
			}
			k = keyChanges{}
		}
		k.last = w
		if w.Harmless {
			return nil
		}
		if chosen.Has(w.Seen) && !k.unbroken {
			k.start = w
		}
		k.unbroken = chosen.Has(w.Seen)
		return nil
	})
	if err != nil {
		return err
	}
	return finish()
}

func (k keyChanges) against(now *client.KeyValue) difference {
	isLast := now == nil && k.last.Delete || now.GetModRevision() == k.last.Seen
	d := difference{now: now, changedLater: !isLast || !k.unbroken}
	if w := k.start; w.Created > 0 {
		d.old = &client.KeyValue{Key: []byte(w.Key), Value: []byte(w.Value), Lease: w.Lease,
			CreateRevision: w.Created}
	}
	return d
}
