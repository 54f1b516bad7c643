package survey

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASurveyFollowsWhatOthersKnow(t *testing.T) {
	lists := map[string]string{"a": "ab", "b": "bc", "c": "acd", "e": "e"}
	visit := func(at string) Visit {
		if at == "d" {
			return Visit{Endpoint: at, Err: ErrJoiner, Knows: []string{"a", "e"}}
		}
		return Visit{Endpoint: at, Report: &Report{Member: at, Members: lettered(lists[at])}}
	}
	for want, next := range map[string]func([]Visit) []string{
		"a": nil, "abcd": NextClientURLs, "abcde": NextPeerURLs,
	} {
		got := ""
		for _, v := range Survey([]string{"a"}, next, visit) {
			got += v.Endpoint
		}
		require.Equal(t, want, got)
	}
	endless := func(at string) Visit { return Visit{Endpoint: at, Knows: []string{at + "a"}} }
	require.Len(t, Survey([]string{"a"}, NextPeerURLs, endless), 1+maxFollowed)
}

func TestAReplacedMemberIsNoFollower(t *testing.T) {
	replaced, spare := survivor("a", 9, 3, 9), survivor("x", 20, 3, 20)
	spare.Report.Members = lettered("bcdex")
	visits := []Visit{replaced, spare}
	require.Contains(t, replaced.TroubleAmong(visits), "removed")
	require.Equal(t, "no leader", spare.TroubleAmong(visits))
}
