package virtual_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/test/virtual"
)

const (
	ruleTimes rule = "a time means its revisions, or the reader is told"
	rulePast  rule = "a wrong clock deletes nothing"
)

// clockPlan says how wrong the wall clocks of the members are.
type clockPlan struct {
	// skew is how far each third member is behind, and each third one ahead.
	skew time.Duration
	// steps has, for each fault, the time by which the clock of the leader jumps while it lasts.
	steps []time.Duration
}

func (c clockPlan) String() string { return fmt.Sprint("skew ", c.skew, ", steps ", c.steps) }

func drawClocks(r *rand.Rand, faults int) clockPlan {
	const year = 365 * 24 * time.Hour
	c := clockPlan{skew: pick(r, 0, 0, 300*time.Millisecond, 10*time.Second)}
	for range faults {
		c.steps = append(c.steps, pick(r, 0, 0, 0, 8*time.Hour, -8*time.Hour, year, -year))
	}
	return c
}

// setClocks gives each member its skew, and one of them the step of the next fault. It may be nil.
func (r *run) setClocks(stepped *virtual.Member) {
	for i, m := range r.c.Members {
		offset := time.Duration(i%3-1) * r.clocks.skew
		if n := len(r.episodes); m == stepped && n < len(r.clocks.steps) {
			offset += r.clocks.steps[n]
		}
		m.SetClockOffset(offset)
	}
}

// checkInterval compares with the calls of the clients. The source had all writes from before
// known. No reader can see a steady skew.
func (r *run) checkInterval(source string, known, at time.Duration, in archive.Interval) {
	least, most := int64(0), int64(math.MaxInt64)
	for _, o := range r.history.Ops() {
		if o.Changed() && o.Ret < known-r.clocks.skew {
			least = max(least, o.Rev)
		} else if o.Changed() && o.Call > at+r.clocks.skew {
			most = min(most, o.Rev-1)
		}
	}
	if in.Doubt == "" && (in.Latest < least || in.Earliest > most) {
		r.note(ruleTimes, fmt.Errorf("%s takes %v for %+v, but the revision was from %d to %d",
			source, at, in, least, most))
	}
}

// checkTimes asks the members and the archive for times during and after each fault.
func (r *run) checkTimes() {
	if r.clocks.steps == nil { // the plan is not from a seed
		return
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	began := time.Now().Add(-r.now())
	var times []time.Duration
	for _, e := range r.episodes {
		times = append(times, (e.from+e.to)/2, e.over-time.Second)
	}
	for _, m := range r.c.Members {
		if !m.Serves() {
			continue
		}
		past := inspectpb.NewPastClient(r.c.Etcd(m.URL()).ActiveConnection())
		for _, at := range times {
			got, err := past.Revision(ctx, &inspectpb.RevisionRequest{Key: []byte(keyPrefix),
				Time: began.Add(at).UnixMilli()})
			if status.Code(err) != codes.OutOfRange {
				require.NoError(r.t, err)
				r.checkInterval(m.Name, at, at,
					archive.Interval{Earliest: got.Revision, Latest: got.Latest, Doubt: got.Doubt})
			}
		}
		page, err := past.Changes(ctx, &inspectpb.ChangesRequest{Key: []byte(keyPrefix)})
		require.NoError(r.t, err)
		if page.Why == "its --history-keep is 1h0m0s" {
			r.note(rulePast, fmt.Errorf("the history of %s begins at %d", m.Name, page.Oldest))
		}
	}
	if r.Archive && !r.bulk { // a replay of large values takes long
		r.checkArchivedTimes(ctx, began, times)
	}
}

func archiveOf(c *virtual.Cluster) *archive.Archive {
	return &archive.Archive{URL: c.ArchiveURL, Store: objects.Dir(c.ArchiveURL)}
}

func (r *run) checkArchivedTimes(ctx context.Context, began time.Time, times []time.Duration) {
	a := archiveOf(r.c)
	all, err := a.Timelines(ctx)
	require.NoError(r.t, err)
	for _, t := range all {
		if t.Restorable() && len(all) == 1 && t.From().Time.Sub(began).Abs() > 20*time.Second {
			r.note(rulePast, fmt.Errorf("the archive begins at %v", t.From()))
		}
	}
	for _, at := range times {
		moment := archive.At{Time: began.Add(at)}
		var reader *archive.Reader
		t, err := a.Choose(all, moment)
		if err == nil {
			reader, err = a.Open(ctx, t, moment, archive.Options{Engine: mem.New()})
		}
		if err != nil {
			require.Regexp(r.t, "Use --at with rev:|It has:|several timelines", err.Error())
			r.t.Logf("the archive refuses %v: %v", at, err)
			continue
		}
		require.Equal(r.t, reader.Interval().Earliest, reader.Moment().Revision)
		known := at
		for _, e := range r.episodes {
			if e.from <= at && at <= e.to { // the archive has the times of a leader that may lag
				known = e.from
			}
		}
		r.checkInterval("the archive", known, at, reader.Interval())
		require.NoError(r.t, reader.Close())
	}
}
