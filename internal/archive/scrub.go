package archive

import (
	"context"
	"errors"
	"hash/crc32"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// The pace of a scrubber. It reads faster than a leader writes objects, so that a pass ends.
const (
	scrubObjectsPerUpload = 4
	scrubBytesPerSecond   = 1 << 20
	// After a pass, it rests for scrubRestFactor times as long, because each request costs money.
	scrubRestFactor  = 20
	longestScrubRest = 6 * time.Hour
)

// damage is an object that exists, but from which nobody can restore.
type damage struct {
	timeline string
	leastLog uint64 // a base whose replay begins at this object, or later, does not need it
	err      error
}

// scrubber reads what a restore of the latest state needs, again and again: the newest base, and
// the log after it. A listing shows only that these objects exist.
type scrubber struct {
	archive *Archive
	every   time.Duration // --archive-every
	// newest returns the base that the leader relies on, or nil, and the last log object.
	newest func() (*Base, *header)
	report func(damage)
}

func (s scrubber) run(ctx context.Context) {
	var read *Base // by the last pass
	var rested time.Time
	for clock.Sleep(ctx, checkPause(s.every)) == nil {
		b, _ := s.newest()
		if b == nil || (read != nil && b.Name == read.Name && time.Now().Before(rested)) {
			continue
		}
		began := time.Now()
		if found := s.pass(ctx, b); found != nil {
			s.report(*found)
		}
		rest := max(scrubRestFactor*time.Since(began), 10*checkPause(s.every))
		read, rested = b, time.Now().Add(min(rest, longestScrubRest))
	}
}

// pass returns the first damage. It ends early if the base is replaced.
func (s scrubber) pass(ctx context.Context, b *Base) *damage {
	timeline := timelineOf(b)
	for n, sum := range b.Parts {
		data, ok := s.read(ctx, b, partName(b.Name, n))
		if !ok {
			return nil
		}
		if crc32.ChecksumIEEE(data) != sum {
			return &damage{timeline, b.Log + 1,
				s.archive.fault(partName(b.Name, n), damaged("its checksum is wrong"))}
		}
	}
	for n := b.Log; ; n++ {
		if _, last := s.newest(); last == nil || last.Timeline != timeline || n > last.Number {
			return nil
		}
		sealed, ok := s.read(ctx, b, logName(timeline, n))
		if !ok {
			return nil
		}
		if _, err := s.archive.openLog(logName(timeline, n), sealed); err != nil {
			return &damage{timeline, n + 1, doubtKey(err)}
		}
	}
}

// read gets an object, and keeps the pace. It waits through an outage. It returns false if the pass
// is over: the keeper deals with objects that are missing or refused.
func (s scrubber) read(ctx context.Context, b *Base, name string) (data []byte, ok bool) {
	for {
		if newest, _ := s.newest(); newest == nil || newest.Name != b.Name {
			return nil, false
		}
		data, err := s.archive.Store.Get(ctx, name)
		if errors.Is(err, objects.ErrNotFound) || isRefusal(err) {
			return nil, false
		}
		if err == nil {
			pause := max(pollPause(s.every)/scrubObjectsPerUpload,
				time.Duration(len(data))*time.Second/scrubBytesPerSecond)
			return data, clock.Sleep(ctx, pause) == nil
		}
		if clock.Sleep(ctx, checkPause(s.every)) != nil {
			return nil, false
		}
	}
}

func timelineOf(b *Base) string {
	timeline, _, _ := strings.Cut(b.Name, "/")
	return timeline
}
