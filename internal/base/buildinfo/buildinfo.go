// Package buildinfo names the source that the running program was built from: the version, the
// commit and its date. A bug report needs them.
package buildinfo

import (
	"cmp"
	"regexp"
	"runtime/debug"
	"strings"
	"time"
)

const module = "github.com/cairn-kv/cairn"

// Info names a version of cairn. Empty fields are unknown.
type Info struct {
	Version string // of a release, such as v0.1.0
	Commit  string // with "-dirty" if files were changed after it
	Date    string // of the commit, such as 2026-12-17
}

// The Makefile and the packager set these with -ldflags -X. The go command knows the commit only in
// a clone, not in a git worktree.
var (
	stampedVersion string
	stampedCommit  string
	stampedDate    string
)

// Read returns the source of the running program.
func Read() Info {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return stamped(Info{})
	}
	return stamped(from(info))
}

// stamped adds what the Makefile or the packager has written into the program, if the go command
// has written nothing.
func stamped(i Info) Info {
	i.Version = cmp.Or(i.Version, stampedVersion)
	if i.Commit == "" && stampedCommit != "" {
		i.Commit = stampedCommit
		i.Date = stampedDate
	}
	return i
}

// commitVersion matches a version that the go command makes for a commit: its time and its hash.
var commitVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

// from knows the commit if the program was built in a clone, or by "go install" from a commit. For
// a release, "go install" leaves the version alone. In a program that imports cairn, cairn is one
// of the dependencies, and the settings are about the program.
func from(info *debug.BuildInfo) (i Info) {
	version, settings := info.Main.Version, info.Settings
	if info.Main.Path != module {
		version, settings = "", nil
		for _, d := range info.Deps {
			if d.Path == module {
				version = d.Version
			}
		}
	}
	version, dirty := strings.CutSuffix(version, "+dirty")
	if m := commitVersion.FindStringSubmatch(version); m != nil {
		if t, err := time.Parse("20060102150405", m[1]); err == nil {
			i.Date = t.Format(time.DateOnly)
		}
		i.Commit = m[2]
	} else if version != "(devel)" {
		i.Version = version
	}
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			i.Commit = s.Value[:min(len(s.Value), 12)]
		case s.Key == "vcs.time" && len(s.Value) >= len(time.DateOnly):
			i.Date = s.Value[:len(time.DateOnly)]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = true
		}
	}
	if dirty && i.Commit != "" {
		i.Commit += "-dirty"
	}
	return i
}

// Release is the version, or "development" for a program that is not built from a release.
func (i Info) Release() string { return cmp.Or(i.Version, "development") }

// String is the version, the commit and the date, as far as they are known.
// Short is the version of a release. For other builds it is the commit, if that is known.
func (i Info) Short() string { return cmp.Or(i.Version, i.Commit, i.Release()) }

func (i Info) String() string {
	parts := []string{i.Release()}
	if i.Commit != "" {
		parts = append(parts, "commit "+i.Commit)
	} else if i.Version == "" {
		parts = append(parts, "commit unknown")
	}
	if i.Date != "" {
		parts = append(parts, i.Date)
	}
	return strings.Join(parts, ", ")
}
