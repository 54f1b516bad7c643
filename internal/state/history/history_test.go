package history

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// lead returns the position after the empty entry of a new leader, and its commands.
func lead(p Position, term uint64, commands ...string) Position {
	for _, c := range append([]string{""}, commands...) {
		p.Index++
		p.History = p.History.Follow(p.Index, term, []byte(c))
	}
	return p
}

func begin(p Position, kind Kind, term uint64, command string) Position {
	p.Index++
	p.History = p.History.Follow(p.Index, term, []byte(command)).
		Begin(kind, Mark{p.Index, term, Sum([]byte(command))}, 7)
	return p
}

func TestConflicts(t *testing.T) {
	founded := begin(Position{Index: 4}, Founded, 2, "first")
	later, forced := lead(founded, 3, "a", "b"), begin(founded, Forced, 2, "force")
	restored := Position{History: Restore(nil, 1, 3), Index: 3}
	withEtcd := Position{History: later.History.WithEtcd(), Index: later.Index}
	distant := later
	for term := range uint64(maxMarks) {
		distant = lead(distant, 4+term, "x")
	}
	for name, c := range map[string]struct {
		a, b Position
		want bool
	}{
		"an unfinished upgrade":        {Position{Index: 9}, Position{Index: 90}, false},
		"an empty member":              {Position{}, restored, false},
		"a late founder":               {Position{Index: 3}, later, false},
		"a member that is behind":      {founded, later, false},
		"one that is far behind":       {founded, distant, false},
		"a late restored member":       {restored, lead(restored, 2, "a"), false},
		"a joiner of a forced cluster": {founded, forced, false},
		"a database from an etcd":      {Position{Index: 90}, withEtcd, false},
		"marks that an etcd has missed": {
			Position{History: founded.History, Index: 90}, withEtcd, false},

		"old data beside a founding": {Position{Index: 90}, founded, true},
		"a founder beside a restore": {Position{Index: 3}, restored, true},
		"two foundings": {
			begin(Position{Index: 4}, Founded, 2, "other"), distant, true},
		"two backups": {
			restored, Position{History: Restore(nil, 2, 3), Index: 3}, true},
		"two restores of one backup":   {lead(restored, 2, "a"), lead(restored, 2, "b"), true},
		"a restore and its parent":     {restored, later, true},
		"a parent that has gone on":    {later, forced, true},
		"copies with the same term":    {later, lead(founded, 3, "other"), true},
		"a copy with more of its term": {later, Position{History: founded.History, Index: 6}, true},
	} {
		require.Equal(t, c.want, c.a.Conflicts(c.b), name)
		require.Equal(t, c.want, c.b.Conflicts(c.a), name)
	}
	require.True(t, forced.Replaces(later))
	require.False(t, later.Replaces(forced))
	require.False(t, founded.Agrees(distant), "unknown is no agreement")
}

func TestRecordIsBounded(t *testing.T) {
	p := begin(Position{}, Founded, 2, "first")
	for i := range 2 * maxAncestors {
		parent := p.History.ID
		p = begin(p, Forced, 2, fmt.Sprint(i))
		require.Equal(t, Point{History: parent, Index: p.Index - 1, Revision: 7},
			p.History.Ancestors[0])
	}
	require.Len(t, p.History.Ancestors, maxAncestors)
	require.Len(t, p.History.Log.Marks, maxMarks)
}

// stored is a record of level 3. It must never change.
const stored = `{"level":3,"id":"ca978112ca1bbdca","kind":"restored","ancestors":[{"history":` +
	`"0000000000000009","index":40,"revision":12}],"log":{"root":"ca978112ca1bbdca","since":3,` +
	`"data":"0000000000000001","marks":[{"index":4,"term":2},` +
	`{"index":5,"term":2,"sum":"ca978112ca1bbdca"}]}}`

func TestStoredRecord(t *testing.T) {
	first := Restore([]Point{{History: 9, Index: 40, Revision: 12}}, 1, 3)
	want := lead(Position{History: first, Index: 3}, 2, "a", "b").History
	require.Equal(t, stored, string(want.Bytes()))
	_, err := Parse([]byte(`{"level":99}`))
	require.ErrorContains(t, err, "use the newer cairn")
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(stored), []byte(`{"history":`+stored+`,"index":4}`))
	f.Fuzz(func(t *testing.T, record, greeting []byte) {
		h, err := Parse(record)
		var other Position
		if err != nil || json.Unmarshal(greeting, &other) != nil {
			return
		}
		again, err := Parse(h.Bytes())
		require.NoError(t, err)
		require.Equal(t, h.Bytes(), again.Bytes())
		own := Position{History: h, Index: 5}
		require.False(t, own.Conflicts(own))
		require.Equal(t, own.Conflicts(other), other.Conflicts(own))
		require.NotEmpty(t, fmt.Sprint(other, own.Replaces(other)))
	})
}
