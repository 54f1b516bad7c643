package archive

import (
	"errors"
	"math"
	"os"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A compaction or a stop forces a file before it is due. Small files are joined later, so that
// their number depends neither on the time to keep nor on how often the cluster compacts.

// settleTime passes before a file is joined. After a crash, a forced cluster may lack the entries
// of the newest files. Those are deleted then, and must not take older changes with them.
const settleTime = time.Minute

// joinable returns the first files, from one index to before another, that can become one. They
// are from one span of time that has ended, so each change is written only twice, and expires at
// most one span late.
func joinable(files []*localFile, span time.Duration) (from, to int) {
	if len(files) == 0 {
		return 0, 0
	}
	last := files[len(files)-1]
	open := last.Written.Truncate(span)
	for ; from < len(files); from = max(to, from+1) {
		began, plain := files[from].Written.Truncate(span), 0
		for to = from; to < len(files) && !began.Equal(open); to++ {
			f := files[to]
			plain += f.Plain
			if f.Plain == 0 || plain > localFileBytes || !f.Written.Truncate(span).Equal(began) ||
				last.birth.monotonic.Sub(f.birth.monotonic) <= settleTime {
				break
			}
		}
		if to-from > 1 {
			return from, to
		}
	}
	return 0, 0
}

// joinSome follows each new file. It leaves the work to its next call while somebody reads files.
// The caller holds the mutex.
func (l *Local) joinSome() error {
	from, to := joinable(l.files, l.Keep/usualFiles)
	if from == to || !l.reading.TryLock() {
		return nil
	}
	defer l.reading.Unlock()
	return l.join(from, to)
}

// join replaces the first of some files by one with the content of all, and deletes the others.
func (l *Local) join(from, to int) error {
	parts := slices.Clone(l.files[from:to])
	last := parts[len(parts)-1]
	f := &localFile{Format: localFormat, From: parts[0].From, Next: last.Next,
		Written: last.Written, Position: last.Position, birth: last.birth}
	var all localContent
	for _, part := range parts {
		if err := l.addFile(&all, part); err != nil {
			part.Plain = 0 // or it would stand in the way of all later joins
			return err
		}
	}
	if err := l.write(f, &all); err != nil {
		return err
	}
	l.files = slices.Replace(l.files, from, to, f)
	var err error
	for i, part := range parts {
		l.bytes.Add(-part.size)
		if i > 0 {
			err = errors.Join(err, os.Remove(l.path(part.From)))
		}
	}
	return err
}

// addFile appends the content of the next file. Its first period and span may repeat earlier ones.
func (l *Local) addFile(all *localContent, f *localFile) error {
	header, err := l.headerOf(f)
	if err != nil {
		return err
	}
	all.times = joinPeriods(append(all.times, header.Times...))
	all.endings = appendSpans(all.endings, unpackEndings(header.Endings))
	_, _, err = l.readFile(f, Query{From: f.From, To: math.MaxInt64}, func(c wire.Change) bool {
		all.add(c)
		return true
	})
	return err
}

func appendSpans(all, next endings.Spans) endings.Spans {
	for _, s := range next {
		if len(all) > 0 {
			s.First = max(s.First, all[len(all)-1].Last+1)
		}
		if s.First <= s.Last {
			all = append(all, s)
		}
	}
	return all
}
