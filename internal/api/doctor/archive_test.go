package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestArchiveFindings(t *testing.T) {
	found := func(leader, follower *Archive) (text string) {
		for _, f := range Judge([]Visit{
			{Report: &Report{Member: "1", Leader: "1", IsLeader: true, Archive: leader}},
			{Report: &Report{Member: "2", Leader: "1", Archive: follower}},
		}, time.Time{}) {
			if strings.HasPrefix(f.Code, "archive") {
				text += fmt.Sprintln(f.Code, f.Severe, f.What)
			}
		}
		return text
	}
	require.Empty(t, found(nil, nil))
	require.Empty(t, found(&Archive{Delay: 59}, &Archive{}))
	require.Regexp(t, "^archive-late true .* 60 s behind", found(&Archive{Delay: 60}, &Archive{}))
	require.Regexp(t, "^archive-late false .*: denied",
		found(&Archive{LastError: "denied"}, &Archive{}))
	require.Regexp(t, "^archive-late true .* without --archive", found(nil, &Archive{}))
	require.Regexp(t, "^archive-differs true .* without --archive", found(&Archive{}, nil))
	promoted := &Archive{URL: "s3://b/", KeyFile: "none",
		Promotion: &Promotion{Timeline: "T", Rivals: []string{"T", "U"}, Outlived: true}}
	require.Regexp(t, "^archive-shared true .*two clusters may", found(promoted, promoted))
	require.Regexp(t, "^archive-shared .* timeline T", found(&Archive{Shared: "T"}, &Archive{}))
}

func TestMembersMustHaveTheSameArchive(t *testing.T) {
	at := func(seconds int64) map[string]time.Time {
		return map[string]time.Time{"T": time.Unix(seconds, 0)}
	}
	for _, c := range []struct {
		want   string
		change func(leader, follower *Archive)
	}{
		{"", func(_, _ *Archive) {}},
		{"", func(l, f *Archive) { l.Keys, f.Keys = []string{"a", "b"}, []string{"b", "a"} }},
		{"", func(l, f *Archive) { l.Age, f.Timelines = 5, nil }},
		{"", func(_, f *Archive) { *f = Archive{} }},
		{"archive-key", func(_, f *Archive) { f.Keys = []string{"b", "a"} }},
		{"archive-differs", func(_, f *Archive) { f.Timelines = nil }},
		{"archive-differs", func(_, f *Archive) { f.Timelines = at(500) }},
		{"archive-differs", func(l, _ *Archive) { l.ReadError = "denied" }},
		{"archive-upkeep", func(l, _ *Archive) { l.UpkeepError = "denied" }},
		{"archive-forked", func(l, _ *Archive) { l.Forks = []string{"U"} }},
	} {
		leader := &Archive{Keys: []string{"a"}, Timelines: at(1000), Age: 600}
		follower := &Archive{Keys: []string{"a"}, Timelines: at(940), Age: 20}
		c.change(leader, follower)
		got := ""
		for _, f := range Judge([]Visit{
			{Report: &Report{Member: "1", Leader: "1", IsLeader: true, Archive: leader}},
			{Report: &Report{Member: "2", Leader: "1", Archive: follower}},
		}, time.Time{}) {
			if strings.HasPrefix(f.Code, "archive") {
				got += f.Code
			}
		}
		require.Equal(t, c.want, got)
	}
}
