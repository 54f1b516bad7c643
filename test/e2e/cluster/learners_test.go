//go:build e2e

package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// The option differs during a rolling change. The member that gets the request decides for all.
func TestMaxLearnersCannotSplitTheList(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	for _, m := range [][2]string{{"a", "2"}, {"b", "2"}, {"c", "1"}} {
		g.Members = append(g.Members, process.NewMember(t, m[0], "--max-learners", m[1],
			"--strict-reconfig-check=false"))
	}
	g.Start()
	g.Agree()
	add := func(through *process.Member) error {
		_, err := g.Connect(through).MemberAddAsLearner(process.Within(t, process.Patience),
			[]string{"http://" + process.FreeAddr(t)})
		return err
	}
	requireMembers := func(n int) {
		for _, m := range g.Members {
			list, err := g.Connect(m).MemberList(process.Within(t, process.Patience))
			require.NoError(t, err)
			require.Len(t, list.Members, n, "on member %s", m.Name)
		}
	}
	require.NoError(t, add(g.Members[2]))
	require.ErrorContains(t, add(g.Members[2]), "too many learner")
	requireMembers(4)
	require.NoError(t, add(g.Members[0]))
	requireMembers(5)
}
