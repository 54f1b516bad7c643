package survey

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMissingReserve(t *testing.T) {
	for want, change := range map[string]func(leader, follower *Report){
		"": func(leader, _ *Report) {
			leader.Members = append(leader.Members, Member{ID: "d", Learner: true})
			leader.Peers = append(leader.Peers, Peer{ID: "d"})
		},
		"b: disk full":             func(_, follower *Report) { follower.DiskFull = true },
		"b has no connection to c": func(_, follower *Report) { follower.Peers[0].Active = false },
		"the voter d has never started": func(leader, _ *Report) {
			leader.Members = append(leader.Members, Member{ID: "d"})
		},
		"the leader a does not know all voters to be healthy": func(leader, _ *Report) {
			leader.Autopilot.FailureTolerance = 0
		},
	} {
		var visits []Visit
		for _, name := range []string{"a", "b"} {
			r := &Report{Member: name, Name: name, Leader: "a", IsLeader: name == "a",
				Peers: []Peer{{ID: "c", Active: true}}, Autopilot: &Autopilot{FailureTolerance: 1}}
			for _, id := range []string{"a", "b", "c"} {
				r.Members = append(r.Members, Member{ID: id, URLs: []string{"http://" + id}})
			}
			visits = append(visits, Visit{Report: r})
		}
		change(visits[0].Report, visits[1].Report)
		require.Equal(t, want, MissingReserve(visits))
	}
}

func TestASilentMemberIsNoReserve(t *testing.T) {
	require.Equal(t, "a:2379: no answer in time",
		MissingReserve([]Visit{{Endpoint: "a:2379", Err: context.DeadlineExceeded}}))
}
