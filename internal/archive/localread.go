package archive

import (
	"context"
	"fmt"
	"sort"
	"time"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// One call of Changes reads at most so much.
const (
	scanBytes     = 16 << 20
	scanFiles     = 256
	scanRevisions = 4096
	filterCost    = 4096 // the bytes that the disk reads for one block of a filter
)

// Query selects changes.
type Query struct {
	Keys     wire.Range
	From     wire.Rev
	To       int64
	Previous bool // the caller needs Change.Prev
}

// GoneError says that a member has only the changes after a revision.
type GoneError struct {
	Oldest int64
	Why    string
}

func (e *GoneError) Error() string {
	return fmt.Sprintf("the history of the member begins at revision %d, because %s", e.Oldest, e.Why)
}

// Latest returns a view with every acknowledged write, for Changes and IntervalAt.
func (l *Local) Latest(ctx context.Context) (*machine.View, error) {
	if err := l.member.CatchUp(ctx); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.unlock()
	v := l.member.View()
	if v.Corrupt(l.member.MemberID()) {
		return nil, wire.ErrCorrupt
	}
	_ = l.verify(v, true) // run reports the error, and the database still has some changes
	return v, nil
}

// IntervalAt returns the revisions that a time can mean. With an error, no choice is safe.
func (l *Local) IntervalAt(v *machine.View, at time.Time) (Interval, error) {
	t, err := l.timesAround(at)
	if err != nil {
		return Interval{}, err
	}
	return t.intervalAt(at, v.KV.Rev())
}

// Now reads the clock from which the times come.
func (l *Local) Now() time.Time { return l.Clock.exact() }

// Changes gives some changes to take, in order, until that refuses one. It returns where to
// continue. After an error, the caller must drop what it has taken.
func (l *Local) Changes(v *machine.View, q Query, take func(wire.Change) bool) (wire.Rev, error) {
	l.reading.RLock()
	defer l.reading.RUnlock()
	key, single := q.Keys.Single()
	bytes := 0
	for files := 0; q.From.Main <= q.To && files < scanFiles && bytes < scanBytes; {
		f, err := l.fileWith(v, q.From)
		if err != nil {
			return q.From, err
		}
		if f == nil {
			return readDatabase(v.KV, q, take)
		}
		if !f.mayHave(q.Keys) {
			q.From = f.Next
			continue
		}
		if single && l.lacks(f, key) {
			q.From, bytes = f.Next, bytes+filterCost
			continue
		}
		files++
		next, size, err := l.readFile(f, q, take)
		if err != nil {
			return next, &GoneError{completeAfter(f.Next), "it cannot read a file: " + err.Error()}
		}
		if q.From, bytes = next, bytes+size; next != f.Next {
			break
		}
	}
	return q.From, nil
}

// completeAfter returns the last revision with a change before a place.
func completeAfter(r wire.Rev) int64 { return r.Main - 1 + min(r.Sub, 1) }

// fileWith returns the file with a change, or nil if the database has it.
func (l *Local) fileWith(v *machine.View, at wire.Rev) (*localFile, error) {
	if at.Main > v.KV.CompactRev() {
		return nil, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	gone, first := &GoneError{v.KV.CompactRev(), l.cause}, l.next
	if len(l.files) > 0 {
		first = l.files[0].From
	}
	switch {
	case l.Keep == 0:
		gone.Why = "it runs without --history-keep"
	case v.Level() < wire.Level3:
		gone.Why = `--history-keep waits for "cairn upgrade finish"`
	case !l.proven:
		gone.Why = "it cannot use its local history: see its log"
	case at.Compare(first) < 0:
		gone.Oldest = min(gone.Oldest, completeAfter(first))
	case at.Compare(l.next) >= 0:
		return nil, nil // the compaction waits
	default:
		return l.fileUpTo(at), nil
	}
	return nil, gone
}

// fileUpTo returns the first file that ends after a place, or nil. The caller holds the mutex.
func (l *Local) fileUpTo(at wire.Rev) *localFile {
	i := sort.Search(len(l.files), func(i int) bool { return l.files[i].Next.Compare(at) > 0 })
	if i == len(l.files) {
		return nil
	}
	return l.files[i]
}

// readDatabase is Changes for those that no compaction has removed.
func readDatabase(kv mvcc.View, q Query, take func(wire.Change) bool) (next wire.Rev, err error) {
	var refused *wire.Rev
	each := func(c wire.Change) bool {
		if !take(c) {
			refused = new(c.Rev)
		}
		return refused == nil
	}
	if kv = kv.WithUnremoved(); q.From.Sub > 0 {
		next.Main, err = q.From.Main+1, kv.RestOfRevision(q.Keys, q.From, q.Previous, each)
	} else {
		next.Main, err = kv.History(q.Keys, q.From.Main, q.To, scanRevisions, q.Previous, each)
	}
	if kv.WithUnremoved().CompactRev() >= q.From.Main {
		err = wire.ErrCompacted
	}
	if refused != nil {
		next = *refused
	}
	return next, err
}
