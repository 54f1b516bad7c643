package bootstrap

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestWhoMayFound(t *testing.T) {
	const archived, ended = "the archive has a cluster", "permission has ended"
	for _, c := range []struct {
		Founding
		// The refusal without an order, after Found, and after FoundAnew.
		want [3]string
	}{
		{Founding{Listed: true}, [3]string{}},
		{Founding{}, [3]string{"not in", "not in", "not in"}},
		{Founding{Listed: true, Existing: true}, [3]string{"existing", "existing"}},
		{Founding{Listed: true, Permit: Permit{Ended: true}}, [3]string{ended}},
		{Founding{Listed: true, Seen: 7}, [3]string{"seen cluster 7", "seen cluster 7"}},
		{Founding{Listed: true, Witness: "d"}, [3]string{"d has seen", "d has seen"}},
		{Founding{Listed: true, Permit: Permit{Archive: archived}}, [3]string{archived, archived}},
		{Founding{Listed: true, Permit: Permit{Ended: true, Archive: archived}},
			[3]string{ended, archived}},
	} {
		for order, want := range c.want {
			c.Order = Order(order)
			got := c.Refusal()
			require.Equal(t, want == "", got == "", "%+v: %s", c.Founding, got)
			require.Contains(t, got, want)
			require.Equal(t, want != "" && c.Listed, len(got) > len(restoreIt), "names the restore")
		}
	}
}

func TestASpareThatFallsSilentStillKnowsTheCluster(t *testing.T) {
	joiners, all := emptyThree(1)
	a, spare := joiners[0], &Joiner{Me: cluster.JoinRequest{ID: 9, Name: "d"}}
	spare.Memory.Cluster = 7
	all = append(all, Sighting{URL: "d", Presence: spare.Presence()})
	require.Contains(t, a.Decide(all, time.Hour).Wait, "d at d has seen the cluster")
	require.Contains(t, a.URLs(nil), "d")
	all[3] = Sighting{URL: "d", Err: io.EOF}
	require.Contains(t, a.Decide(all, time.Hour).Wait, "d at d has seen the cluster")
	spare.Memory.Cluster = 0 // the operator has emptied it
	all[3] = Sighting{URL: "d", Presence: spare.Presence()}
	require.NotNil(t, a.Decide(all, time.Hour).Start)
}

func TestNoOrderFoundsBesideAMemberWithData(t *testing.T) {
	joiners, all := emptyThree(1)
	joiners[0].Permit.Order = FoundAnew
	all = append(all, Sighting{URL: "d", Presence: cluster.Presence{ID: 9, Cluster: 7,
		Token: all[0].Token, Members: []cluster.Member{{ID: 9, Name: "d"}}}})
	require.Equal(t, Decision{Ask: "d"}, joiners[0].Decide(all, time.Hour))
}
