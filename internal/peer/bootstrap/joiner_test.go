package bootstrap

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// emptyThree returns the joiners a, b and c, and what they answer. A name is also the URL.
func emptyThree(firstID cluster.ID) (joiners []*Joiner, all []Sighting) {
	for i, name := range []string{"a", "b", "c"} {
		j := &Joiner{Listed: map[string][]string{"a": {"a"}, "b": {"b"}, "c": {"c"}},
			Me: cluster.JoinRequest{ID: firstID + cluster.ID(i), Name: name,
				PeerURLs: []string{name}, Listed: true}}
		joiners, all = append(joiners, j), append(all, Sighting{URL: name, Presence: j.Presence()})
	}
	return joiners, all
}

func TestWhatKeepsAJoinerFromFounding(t *testing.T) {
	for reason, change := range map[string]func(*Joiner, []Sighting){
		"cannot ask c":                    func(_ *Joiner, s []Sighting) { s[2].Err = io.EOF },
		"another --initial-cluster-token": func(_ *Joiner, s []Sighting) { s[2].Token = "x" },
		"c has another --initial-cluster": func(_ *Joiner, s []Sighting) { s[2].List = "x" },
		"c refuses":                       func(_ *Joiner, s []Sighting) { s[2].List = "" },
		"has the name b":                  func(_ *Joiner, s []Sighting) { s[2].Name = "b" },
		"waits for its data":              func(_ *Joiner, s []Sighting) { s[2].Cluster = 7 },
		"its own peer URL":                func(_ *Joiner, s []Sighting) { s[0].ID = 9 },
		"is existing":                     func(j *Joiner, _ []Sighting) { j.Existing = true },
		"has seen cluster 7":              func(j *Joiner, _ []Sighting) { j.Memory.Cluster = 7 },
	} {
		joiners, all := emptyThree(1)
		require.Nil(t, joiners[0].Decide(all, 0).Start)
		require.Nil(t, joiners[1].Decide(all, time.Hour).Start)
		require.NotNil(t, joiners[0].Decide(all, time.Hour).Start)
		change(joiners[0], all)
		require.Contains(t, joiners[0].Decide(all, time.Hour).Wait, reason)
	}
}

func TestAnInterruptedFoundingGoesOn(t *testing.T) {
	joiners, all := emptyThree(1)
	c := joiners[0].Decide(all, time.Hour).Start
	joiners, all = emptyThree(11)
	all[0].Cluster, all[0].Members, all[0].Founding = c.ID, c.Members, true
	b := joiners[1]
	require.Equal(t, &Cluster{ID: c.ID, Me: c.Members[1], Members: c.Members},
		b.Decide(all, time.Hour).Start)
	all[2].Err = io.EOF // b and c may have elected a leader
	require.Contains(t, b.Decide(all, time.Hour).Wait, "cannot ask c")
	all[2].Err, all[0].Founding = nil, false
	require.Equal(t, Decision{Ask: "a"}, b.Decide(all, time.Hour))
}

func TestAnAnnouncedIDIsUsedOnce(t *testing.T) {
	for name, change := range map[string]func([]Sighting){
		"a clone":          func(s []Sighting) { s[2].ID = 99 },
		"an earlier life":  func(s []Sighting) { s[0].Met = []cluster.ID{9} },
		"a stale follower": func(s []Sighting) { s[0].Err = io.EOF },
	} {
		joiners, all := emptyThree(1)
		for i := range 2 {
			all[i].Cluster, all[i].Members = 7, []cluster.Member{{ID: 1, Name: "a"},
				{ID: 2, Name: "b"}, {ID: 9, PeerURLs: []string{"c"}}}
		}
		require.EqualValues(t, 9, joiners[2].Decide(all, 0).Start.Me.ID)
		change(all)
		require.Nil(t, joiners[2].Decide(all, 0).Start, name)
	}
}

func TestMachinesDoNotFoundOneClusterEach(t *testing.T) {
	_, err := NewJoiner(t.Context(), Options{Name: "a"}, cluster.JoinRequest{Size: 3}, nil)
	require.ErrorContains(t, err, "--cluster-size needs")
	joiners, all := emptyThree(1)
	for i, j := range joiners {
		j.Listed = map[string][]string{j.Me.Name: j.Me.PeerURLs}
		all[i].Presence = j.Presence()
	}
	require.Contains(t, joiners[0].Decide(all, time.Hour).Wait, "another --initial-cluster")
}
