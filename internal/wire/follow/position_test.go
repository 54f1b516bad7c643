package follow_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

func TestWhatThePresentContains(t *testing.T) {
	at := func(cluster uint64, history string, revision int64) follow.Position {
		return follow.Position{Cluster: cluster, History: history, Revision: revision}
	}
	cairn := follow.Present{Position: at(1, "c", 90),
		Forks: []follow.Fork{{History: "b", Revision: 50}, {Revision: 20}}}
	etcd := follow.Present{Position: at(1, "", 90)}
	for p, want := range map[follow.Position][2]follow.Answer{
		at(1, "c", 90): {follow.Yes, follow.Unknown},
		at(1, "c", 91): {follow.No, follow.No},
		at(1, "b", 50): {follow.Yes, follow.Unknown},
		at(2, "b", 50): {follow.Yes, follow.No},
		at(1, "b", 51): {follow.No, follow.Unknown},
		at(1, "x", 10): {follow.No, follow.Unknown},
		at(1, "", 10):  {follow.Unknown, follow.Unknown},
		at(1, "", 91):  {follow.No, follow.No},
		at(2, "", 10):  {follow.No, follow.No},
		{}:             {follow.Unknown, follow.Unknown},
	} {
		require.Equal(t, want, [2]follow.Answer{cairn.Contains(p), etcd.Contains(p)}, p)
	}
}

func TestTheHeaderOfVersion1(t *testing.T) {
	const header = "1 00000000000000c3 00000000000000b2:50 :20"
	history, forks := follow.ParseHistoryHeader([]string{header})
	require.Equal(t, "00000000000000c3", history)
	require.Equal(t, []follow.Fork{{History: "00000000000000b2", Revision: 50}, {Revision: 20}},
		forks)
	require.Equal(t, header, follow.HistoryHeader(history, forks))

	for _, values := range [][]string{nil, {""}, {"1"}, {"2 c3"}, {"1 c3 b2"}, {"1 c3 b2:x"}} {
		history, forks := follow.ParseHistoryHeader(values)
		require.Empty(t, history, values)
		require.Empty(t, forks, values)
	}
}

func FuzzParseHistoryHeader(f *testing.F) {
	f.Add("1 c3 b2:50 :20")
	f.Fuzz(func(t *testing.T, header string) {
		history, forks := follow.ParseHistoryHeader([]string{header})
		again, sameForks := follow.ParseHistoryHeader([]string{follow.HistoryHeader(history,
			forks)})
		require.Equal(t, history, again)
		require.Equal(t, forks, sameForks)
	})
}
