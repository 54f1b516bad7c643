package past

import (
	"context"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
)

// recentChanges has the newest changes that a command has read from the cluster, up to
// maxTailBytes. Its methods accept nil, which keeps nothing.
type recentChanges struct {
	changes []Change
	bytes   int
	after   int64 // it has all changes after this revision; 0 before the first read
}

// KeepChanges makes LastChange and Since read each change only once. They then miss the changes
// after that read, so it is only for a command that makes one plan at once.
func (o *OldKeys) KeepChanges() {
	if o.recent == nil {
		o.recent = &recentChanges{}
	}
}

func (r *recentChanges) reach(since archive.At) bool {
	return r != nil && r.after > 0 && since.Revision >= r.after
}

func (r *recentChanges) each(after int64, each func(Change) error) error {
	for _, c := range r.changes {
		if c.In.Revision <= after {
			continue
		}
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

// fill is history.readCluster.
func (r *recentChanges) fill(ctx context.Context, c *client.Client, h *history) error {
	if r == nil || !h.since.Time.IsZero() {
		return h.readCluster(ctx, c)
	}
	read, sink := recentChanges{after: max(1, h.since.Revision)}, h.sink
	*r = recentChanges{}
	h.sink = func(c Change) error {
		read.add(c)
		return sink(c)
	}
	err := h.readCluster(ctx, c)
	h.sink = sink
	if h.gone != nil {
		read.after = max(read.after, h.gone.Oldest)
	}
	if err == nil {
		*r = read
	}
	return err
}

func (r *recentChanges) add(c Change) {
	if len(r.changes) == cap(r.changes) { // the small steps of append would copy it five times
		r.changes = slices.Grow(r.changes, len(r.changes))
	}
	r.changes, r.bytes = append(r.changes, c), r.bytes+c.size()
	for r.bytes > maxTailBytes {
		r.bytes, r.after = r.bytes-r.changes[0].size(), r.changes[0].In.Revision
		r.changes[0] = Change{}
		r.changes = r.changes[1:]
	}
}

// size returns about the bytes of memory.
func (c Change) size() int {
	return changeOverhead + 2*len(c.Kv.Key) + len(c.Kv.Value) + len(c.Previous.GetValue())
}
