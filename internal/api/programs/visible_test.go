package programs

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/wire"
)

func namesOf(r *overview.Report) (names []string) {
	for _, s := range r.Services {
		names = append(names, s.Name)
	}
	for _, j := range r.Jobs {
		names = append(names, j.Name)
	}
	for _, q := range r.Queues {
		names = append(names, q.Name)
	}
	for _, p := range r.Problems {
		names = append(names, p.Name+"!")
	}
	return names
}

func TestAUserSeesAProgramOnlyWithAllItsKeys(t *testing.T) {
	m := newMember(t, 1<<30)
	m.putInstance("a/web", "h:1")
	m.putJob("a/job", "exit status 3")
	m.put(taskKey("b/mails"+keylayout.AsideInfix, 0), "task", 0)
	m.put(keylayout.MarkKey("b/mails"), "", 0)
	all := m.snapshot().Report
	for _, c := range []struct {
		prefix   string
		readable []string
		want     string
	}{
		{"", []string{""}, "[a/web a/job b/mails a/job! b/mails!]"},
		{"a/job/", []string{""}, "[a/job a/job!]"},
		{"", []string{"a/"}, "[a/job a/job!]"},
		{"", []string{"a/web/", ".cairn/instances/a/"}, "[a/web]"},
		{"", []string{".cairn/", "a/job/", "b/mails/", "b/mails.taken/"}, "[]"},
		{"", []string{"b/mails/", "b/mails.failed/"}, "[]"},
		{"", []string{"b/mails/", "b/mails.taken/", "b/mails.failed/"}, "[b/mails b/mails!]"},
	} {
		got := Visible(all, c.prefix, func(r wire.Range) bool {
			return slices.ContainsFunc(c.readable, func(prefix string) bool {
				return wire.Prefix(prefix).Intersect(r) == r
			})
		})
		require.Equal(t, c.want, fmt.Sprint(namesOf(got)), c)
	}
}

func TestACutKeepsThoseWithAProblem(t *testing.T) {
	m := newMember(t, 1<<30)
	for n := range 100 {
		m.putJob(fmt.Sprint("job", n), jobrecord.OK)
	}
	m.putJob("zz", "exit status 3")
	cut := Cut(m.snapshot().Report, 5000)
	require.Contains(t, namesOf(cut), "zz!")
	require.Greater(t, len(cut.Jobs), 5)
	text, err := json.Marshal(cut)
	require.NoError(t, err)
	require.Less(t, len(text), 5100)
}
