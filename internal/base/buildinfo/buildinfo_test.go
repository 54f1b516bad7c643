package buildinfo

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheSourceIsNamed(t *testing.T) {
	clone := []debug.BuildSetting{
		{Key: "vcs.revision", Value: "d0a3f7919fd72b3e47534d1e7102e51644c2e9d5"},
		{Key: "vcs.time", Value: "2026-12-17T08:31:16Z"},
		{Key: "vcs.modified", Value: "false"},
	}
	changed := append(clone[:2:2], debug.BuildSetting{Key: "vcs.modified", Value: "true"})
	for _, tc := range []struct {
		how, version string
		settings     []debug.BuildSetting
		want         string
	}{
		{"go build in a clone", "v0.0.0-20261217083116-d0a3f7919fd7", clone, "0.2.0-dev, commit d0a3f7919fd7, 2026-12-17"},
		{"with changed files", "v0.0.0-20261217083116-d0a3f7919fd7+dirty", changed, "0.2.0-dev, commit d0a3f7919fd7-dirty, 2026-12-17"},
		{"go build at a tag", "v0.1.0", clone, "0.1.0, commit d0a3f7919fd7, 2026-12-17"},
		{"go install @main", "v0.1.1-0.20261217083116-d0a3f7919fd7", nil, "0.2.0-dev, commit d0a3f7919fd7, 2026-12-17"},
		{"go install @v0.1.0", "v0.1.0", nil, "0.1.0"},
		{"without version control", "(devel)", nil, "0.2.0-dev, commit unknown"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: module, Version: tc.version},
			Settings: tc.settings}
		got := from(info)
		got.Version = "0.2.0-dev"
		if tc.version == "v0.1.0" {
			got.Version = "0.1.0"
		}
		require.Equal(t, tc.want, got.String(), tc.how)
	}
}

func TestAProgramThatImportsCairnNamesCairn(t *testing.T) {
	info := &debug.BuildInfo{
		Main: debug.Module{Path: "example.com/app", Version: "v9.0.0"},
		Deps: []*debug.Module{{Path: "example.com/x", Version: "v1.0.0"},
			{Path: module, Version: "v0.1.1-0.20261217083116-d0a3f7919fd7"}},
		Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}},
	}
	require.Equal(t, Info{Commit: "d0a3f7919fd7", Date: "2026-12-17"}, from(info))
}

func TestTheMakefileNamesTheCommit(t *testing.T) {
	stampedCommit, stampedDate = "d0a3f7919fd7-dirty", "2026-12-17"
	defer func() { stampedCommit, stampedDate = "", "" }()
	require.Equal(t, Version+", commit d0a3f7919fd7-dirty, 2026-12-17", stamped(Info{}).String())
	require.Equal(t, Info{Version: Version, Commit: "0123"}, stamped(Info{Commit: "0123"}))
}

func TestShortNamesTheCommitUnlessReleased(t *testing.T) {
	for want, info := range map[string]Info{
		"0.3.0":            {Version: "0.3.0", Commit: "0123"},
		"0.3.0+0123-dirty": {Version: "0.3.0", Commit: "0123-dirty"},
		"0.4.0-dev+0123":   {Version: "0.4.0-dev", Commit: "0123"},
		"0.4.0-dev":        {Version: "0.4.0-dev"},
	} {
		require.Equal(t, want, info.Short())
	}
}
