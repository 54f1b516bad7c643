package archive

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// This file has what a leader does if the store lists its objects, but refuses to return them. They
// are not lost then, and a new base would be just as unreadable.

func isRefusal(err error) bool { return errors.Is(err, objects.ErrRefused) }

// knownBase is a base that this leader has written or read.
type knownBase struct {
	*Base
	read time.Time // by the last survey that could read it; zero if none could
}

// recallBases gives a timeline those of its refused bases that the leader knows.
func (k *keeper) recallBases(t *Timeline) {
	known := map[string]knownBase{}
	for _, b := range t.Bases {
		known[b.Name] = knownBase{b, time.Now()}
	}
	for name, b := range k.known {
		if t.refused[name] != nil {
			known[name], t.Bases = b, append(t.Bases, b.Base)
			t.unusable = slices.DeleteFunc(t.unusable, func(n string) bool { return n == name })
		}
	}
	k.known = known
	sortBases(t.Bases)
}

// noteRefusal reports it if the leader may not read the objects that a restore of the latest state
// needs. No other member with its permissions could continue the timeline.
func (k *keeper) noteRefusal(t *Timeline) {
	refusal := t.endRefusal
	if refusal == nil && t.Restorable() {
		refusal = t.refused[t.Bases[len(t.Bases)-1].Name]
	}
	if refusal != nil {
		k.failures.Add(1)
		if k.refusal == nil {
			k.Logger.Warn("may not read the archive, and goes on writing it", "error", refusal.Error())
		}
	}
	k.refusal = refusal
	k.update(func(h *health) { h.readErr = refusal })
}

// replaceRefused makes a base due if the store returns new objects, but still refuses older ones
// that a restore needs. Their key may be gone for good, and a new base does not depend on it.
func (k *keeper) replaceRefused(ctx context.Context, t *Timeline) error {
	if t.endRefusal != nil {
		k.refusedLog = logName(t.Name, t.last)
	}
	if !t.endKnown() || !t.Restorable() {
		return nil
	}
	// If no survey could ever read the base, the store may refuse the next one, too.
	newest := t.Bases[len(t.Bases)-1].Name
	lost := t.refused[newest] != nil && !k.known[newest].read.IsZero()
	if k.refusedLog != "" {
		_, err := k.Archive.get(ctx, k.refusedLog)
		if err != nil && !isFault(err) {
			return err
		}
		lost, k.refusedLog = lost || isRefusal(err), ""
	}
	if lost {
		k.leastLog = max(k.leastLog, t.last+1)
	}
	return nil
}

// lastReadable returns the index of the newest base that a restore is known to get. Retention must
// not replace it by one that perhaps nobody can read. Without such a base, it returns the last
// index: all are alike then, as under a policy that lets members only write.
func (k *keeper) lastReadable(t *Timeline) int {
	for i, b := range slices.Backward(t.Bases) {
		if time.Since(k.known[b.Name].read) < uselessFor {
			return i
		}
	}
	return len(t.Bases) - 1
}
