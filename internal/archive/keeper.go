package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

const (
	day = 24 * time.Hour
	// baseAfter is the least amount of log that makes a base due before its time.
	baseAfter = 1 << 30
	// The pause between two surveys, and that after a failure, double up to longestPause.
	longestPause = 5 * time.Minute
)

// keeper does the slow work of a leader beside the shipping: it writes bases, deletes what is old,
// and looks for other writers.
type keeper struct {
	*Shipper
	timeline string
	newest   *Base // of the timeline; nil if it has none
	surveyed time.Time
	pause    time.Duration // until the next survey
	others   map[string]growth
	pruneErr error // of the last survey
}

// growth is what the surveys have seen of another timeline.
type growth struct {
	last uint64
	at   time.Time // when last has changed
}

func longer(pause time.Duration) time.Duration { return min(2*pause+time.Second, longestPause) }

func (k *keeper) run(ctx context.Context) {
	for pause := time.Duration(0); clock.Sleep(ctx, pause) == nil && k.awaitShipment(ctx) == nil; {
		err := k.round(ctx)
		if k.logFails() {
			err = nil // the shipper reports the outage, and the work must go on right after it
		}
		if pause = longer(pause); err == nil {
			pause = 0
		} else if ctx.Err() == nil {
			k.Logger.Warn("failed to write a base to the archive", "archive", k.Archive.URL,
				"error", err.Error())
		}
		k.update(func(h *health) {
			if h.baseErr, h.based = errors.Join(err, k.pruneErr), ""; k.newest != nil {
				h.based = k.timeline
			}
		})
	}
}

func (k *keeper) logFails() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.health.logErr != nil
}

func (k *keeper) awaitShipment(ctx context.Context) error {
	select {
	case <-k.shipped:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (k *keeper) round(ctx context.Context) error {
	h := k.head.Load()
	if h == nil {
		return nil
	}
	if h.Timeline != k.timeline {
		k.timeline, k.newest, k.pause = h.Timeline, nil, 0
	}
	if time.Since(k.surveyed) >= k.pause {
		if err := k.survey(ctx); err != nil {
			return err
		}
		k.surveyed, k.pause = time.Now(), min(longer(k.pause), k.Keep)
	}
	if k.logFails() {
		return nil
	}
	if b := k.newest; b != nil && now().Sub(b.Moment.Time).Abs() < min(day, k.Keep) &&
		h.Bytes-b.LogBytes <= max(b.Size, baseAfter) {
		return nil
	}
	return k.writeBase(ctx, h)
}

func (k *keeper) survey(ctx context.Context) error {
	all, err := k.Archive.Timelines(ctx)
	if err != nil {
		return err
	}
	own, others, shared := &Timeline{}, map[string]growth{}, ""
	for _, t := range all {
		if t.Name == k.timeline {
			own = t
			continue
		}
		g, known := k.others[t.Name]
		if known && t.last > g.last {
			g.at = time.Now()
		}
		others[t.Name] = growth{t.last, g.at}
		if time.Since(g.at) < silence ||
			t.End > 0 && belongsTo(t.Name, k.Member.ClusterID()) && t.age() < day {
			shared = t.Name
		}
	}
	if k.others, k.newest = others, nil; own.Restorable() {
		k.newest = own.Bases[len(own.Bases)-1]
	}
	k.update(func(h *health) {
		if h.shared, h.based = shared, ""; own.Restorable() {
			h.based = own.Name
		}
	})
	if k.pruneErr = k.prune(ctx, own, all); k.pruneErr != nil && ctx.Err() == nil {
		k.Logger.Warn("failed to delete old objects of the archive", "error", k.pruneErr.Error())
	}
	return nil
}

// writeBase writes a base whose replay begins at the object h.
func (k *keeper) writeBase(ctx context.Context, h *header) error {
	b := &Base{Format: Format, Settings: k.Settings, Log: h.Number, LogBytes: h.Bytes,
		Name: fmt.Sprintf("%s/base/%s-%08x", h.Timeline, stamp(now()), rand.Uint32())}
	err := k.Archive.uploadParts(ctx, b, func(w io.Writer) error {
		return k.Member.WriteState(ctx, func(v *machine.View) { b.Moment = momentOf(v, now()) }, w)
	})
	// Until the timeline has the entries of the base, a copy of the cluster may continue it with
	// other ones.
	k.hurry.raise()
	for h = k.head.Load(); err == nil; h = k.head.Load() {
		if h.Timeline != k.timeline {
			err = errors.New("its timeline has ended meanwhile")
		} else if h.Last >= b.Moment.Index {
			break
		} else {
			err = k.awaitShipment(ctx)
		}
	}
	if err != nil {
		_ = k.Archive.deleteBase(ctx, b.Name) // or else prune does it
		return err
	}
	if err := k.Archive.finishBase(ctx, b); err != nil {
		return err
	}
	k.newest = b
	k.Logger.Info("wrote a base to the archive", "base", k.Archive.URLOf(b.Name),
		"revision", b.Moment.Revision, "bytes", b.Size)
	return nil
}
