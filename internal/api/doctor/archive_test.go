package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestArchiveFindings(t *testing.T) {
	found := func(leader, follower *survey.Archive) (text string) {
		for _, f := range Judge([]survey.Visit{
			{Report: &survey.Report{Member: "1", Leader: "1", IsLeader: true, Archive: leader}},
			{Report: &survey.Report{Member: "2", Leader: "1", Archive: follower}},
		}, time.Time{}) {
			if strings.HasPrefix(f.Code, "archive") {
				text += fmt.Sprintln(f.Code, f.Severe, f.What)
			}
		}
		return text
	}
	require.Empty(t, found(nil, nil))
	require.Empty(t, found(&survey.Archive{Delay: 59}, &survey.Archive{}))
	require.Regexp(t, "^archive-late true .* 60 s behind", found(&survey.Archive{Delay: 60}, &survey.Archive{}))
	require.Regexp(t, "^archive-late false .*: denied",
		found(&survey.Archive{LastError: "denied"}, &survey.Archive{}))
	require.Regexp(t, "^archive-late true .* without --archive", found(nil, &survey.Archive{}))
	require.Regexp(t, "^archive-differs true .* without --archive", found(&survey.Archive{}, nil))
	promoted := &survey.Archive{URL: "s3://b/", KeyFile: "none",
		Promotion: &survey.Promotion{Timeline: "T", Rivals: []string{"T", "U"}, Outlived: true}}
	require.Regexp(t, "^archive-shared true .*two clusters may", found(promoted, promoted))
	require.Regexp(t, "^archive-shared .* timeline T", found(&survey.Archive{Shared: "T"}, &survey.Archive{}))
}

func TestMembersMustHaveTheSameArchive(t *testing.T) {
	at := func(seconds int64) map[string]time.Time {
		return map[string]time.Time{"T": time.Unix(seconds, 0)}
	}
	for _, c := range []struct {
		want   string
		change func(leader, follower *survey.Archive)
	}{
		{"", func(_, _ *survey.Archive) {}},
		{"", func(l, f *survey.Archive) {
			l.Keys, f.Keys = []string{"a", "b"}, []string{"b", "a"}
		}},
		{"", func(l, f *survey.Archive) { l.Age, f.Timelines = 5, nil }},
		{"", func(_, f *survey.Archive) { *f = survey.Archive{} }},
		{"archive-key", func(_, f *survey.Archive) { f.Keys = []string{"b", "a"} }},
		{"archive-differs", func(_, f *survey.Archive) { f.Timelines = nil }},
		{"archive-differs", func(_, f *survey.Archive) { f.Timelines = at(500) }},
		{"archive-differs", func(l, _ *survey.Archive) { l.ReadError = "denied" }},
		{"archive-upkeep", func(l, _ *survey.Archive) { l.UpkeepError = "denied" }},
		{"archive-forked", func(l, _ *survey.Archive) { l.Forks = []string{"U"} }},
	} {
		leader := &survey.Archive{Keys: []string{"a"}, Timelines: at(1000), Age: 600}
		follower := &survey.Archive{Keys: []string{"a"}, Timelines: at(940), Age: 20}
		c.change(leader, follower)
		got := ""
		for _, f := range Judge([]survey.Visit{
			{Report: &survey.Report{Member: "1", Leader: "1", IsLeader: true, Archive: leader}},
			{Report: &survey.Report{Member: "2", Leader: "1", Archive: follower}},
		}, time.Time{}) {
			if strings.HasPrefix(f.Code, "archive") {
				got += f.Code
			}
		}
		require.Equal(t, c.want, got)
	}
}
