// Package marks remembers which revisions are one change, as their sender has said
// (docs/format/marks.md). No command depends on it, and no hash covers it. So a member that lacks
// some marks, because it has run an earlier release, does not differ from the others in any key.
package marks

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// Keep is how many marked revisions a table remembers by default. They take about 4 MB of memory.
const Keep = 1 << 15

// Record is one marked revision.
type Record struct {
	Revision int64
	First    int64 // the first revision of its change, which names the change
	Sender
}

// Sender identifies a change. It has the user, so nobody can add to the change of somebody else.
type Sender struct {
	changemark.Mark
	User string // empty without authentication
}

// List has records in the order of their revisions. A copy does not change when its table goes on.
type List []Record

func (l List) search(revision int64) (int, bool) {
	return slices.BinarySearchFunc(l, revision, func(r Record, revision int64) int {
		return cmp.Compare(r.Revision, revision)
	})
}

// At returns the record of a revision.
func (l List) At(revision int64) (_ Record, found bool) {
	i, found := l.search(revision)
	if !found {
		return Record{}, false
	}
	return l[i], true
}

// Revisions returns those of some changes, by the first revision of each. A list that does not
// begin with that one has lost its oldest revisions.
func (l List) Revisions(firsts []int64) map[int64][]int64 {
	if len(firsts) == 0 {
		return nil
	}
	found := map[int64][]int64{}
	for _, first := range firsts {
		found[first] = nil
	}
	from, _ := l.search(slices.Min(firsts))
	for _, r := range l[from:] {
		if revisions, wanted := found[r.First]; wanted {
			found[r.First] = append(revisions, r.Revision)
		}
	}
	return found
}

// Table is the list for its writer. Only one goroutine may use it.
type Table struct {
	keep   int
	list   List
	newest map[Sender]span // of each change in the list
}

type span struct {
	first int64
	last  int64
}

// The records share a space with the table of request IDs, which does not read these keys.
const (
	keyPrefix = "\xffm"
	keysEnd   = "\xffn"
	format    = 1
)

func keyOf(revision int64) []byte {
	return binary.BigEndian.AppendUint64([]byte(keyPrefix), uint64(revision))
}

// Open reads the table. keep must be the same on all members. Open skips a record that it cannot
// read: then that revision is a change of its own, which is no reason to stop a member.
func Open(eng engine.Engine, keep int) (*Table, error) {
	t := &Table{keep: keep, newest: map[Sender]span{}}
	err := eng.Scan(engine.Requests, []byte(keyPrefix), []byte(keysEnd), func(k, v []byte) bool {
		if r, ok := parseRecord(k, v); ok {
			t.add(r)
		}
		return true
	})
	return t, err
}

// List returns the present records.
func (t *Table) List() List { return t.list }

// Add notes the revision that a marked request has made, and forgets the oldest one.
func (t *Table) Add(b engine.Batch, revision int64, from Sender) {
	from.User = strings.Clone(from.User) // it may be a part of a large entry
	r := Record{Revision: revision, First: cmp.Or(t.newest[from].first, revision), Sender: from}
	t.add(r)
	b.Set(engine.Requests, keyOf(revision), r.encode())
	for len(t.list) > t.keep {
		oldest := t.list[0]
		if t.newest[oldest.Sender].last == oldest.Revision {
			delete(t.newest, oldest.Sender)
		}
		b.Delete(engine.Requests, keyOf(oldest.Revision))
		t.list = t.list[1:]
	}
}

func (t *Table) add(r Record) {
	t.list = append(t.list, r)
	t.newest[r.Sender] = span{r.First, r.Revision}
}

func (r Record) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{format}, uint64(r.First))
	b = binary.BigEndian.AppendUint64(b, r.ID)
	return append(b, r.Command+" "+r.User...)
}

func parseRecord(key, value []byte) (r Record, ok bool) {
	if len(key) != len(keyPrefix)+8 || len(value) < 17 || value[0] != format {
		return r, false
	}
	r.Revision = int64(binary.BigEndian.Uint64(key[len(keyPrefix):]))
	r.First, r.ID = int64(binary.BigEndian.Uint64(value[1:])), binary.BigEndian.Uint64(value[9:])
	r.Command, r.User, ok = strings.Cut(string(value[17:]), " ")
	return r, ok
}
