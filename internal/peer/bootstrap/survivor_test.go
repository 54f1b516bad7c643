package bootstrap

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestTheSurvivorWithTheLongestLogRecovers(t *testing.T) {
	survivor := func(name string, applied, term, last uint64) Sighting {
		s := Sighting{URL: name}
		s.ID, s.Name, s.Cluster, s.Holds.Index = cluster.ID(name[0]), name, 7, applied
		if term > 0 {
			s.Last = cluster.Progress{Member: s.ID, Term: term, Index: last}
		}
		return s
	}
	me := survivor("b", 10, 3, 12)
	for _, c := range []struct {
		other Sighting
		want  string
	}{
		{survivor("c", 9, 3, 13), "c has newer data"},
		{survivor("c", 9, 4, 11), "c has newer data"},
		{survivor("a", 11, 3, 11), ""},
		{survivor("a", 9, 2, 99), ""},
		{survivor("a", 9, 3, 12), "a has the same data"},
		{survivor("c", 12, 3, 12), ""},
		{survivor("c", 11, 0, 0), "c has newer data"}, // of release 0.4.0
		{Sighting{URL: "c", Err: cluster.ErrStarting}, "still reads its data"},
		{Sighting{URL: "c", Err: io.EOF}, ""},
	} {
		got := OtherSurvivor(me.Presence, []Sighting{c.other})
		require.Contains(t, got, c.want, "%+v", c.other)
		require.Equal(t, c.want == "", got == "", got)
	}
}

func TestAMemberOfAnotherClusterIsNoSurvivor(t *testing.T) {
	var me, stranger Sighting
	me.ID, me.Cluster = 1, 7
	stranger.ID, stranger.Cluster, stranger.Holds.Index = 2, 8, 99
	require.Empty(t, OtherSurvivor(me.Presence, []Sighting{stranger}))
}
