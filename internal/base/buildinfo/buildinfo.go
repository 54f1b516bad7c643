// Package buildinfo names the source that the running program was built from: the version, the
// commit and its date. A bug report needs them.
package buildinfo

import (
	"regexp"
	"runtime/debug"
	"strings"
	"time"
)

const module = "github.com/cairn-kv/cairn"

// Version is the number of this source. Between releases, it is the next number with "-dev".
// "make release" changes it.
const Version = "0.13.0-dev"

// Previous is the release before Version, and the oldest one beside which a member runs. "make
// release" changes it.
const Previous = "0.12.0"

// Info names a version of cairn. Empty fields are unknown.
type Info struct {
	Version string // such as 0.3.0 or 0.4.0-dev
	Commit  string // with "-dirty" if files were changed after it
	Date    string // of the commit, such as 2026-12-17
}

// The Makefile and the packager set these with -ldflags -X. The go command knows the commit only in
// a clone, not in a git worktree.
var (
	stampedCommit string
	stampedDate   string
)

// Read returns the source of the running program.
func Read() Info {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return stamped(Info{})
	}
	return stamped(from(info))
}

// stamped adds the version. It also adds the commit that the Makefile or the packager has written
// into the program, if the go command has written none.
func stamped(i Info) Info {
	i.Version = Version
	if i.Commit == "" && stampedCommit != "" {
		i.Commit = stampedCommit
		i.Date = stampedDate
	}
	return i
}

// commitVersion matches a version that the go command makes for a commit: its time and its hash.
var commitVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

// from knows the commit if the program was built in a clone, or by "go install" from a commit. In
// a program that imports cairn, cairn is a dependency, and the settings are about the program.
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

// Short tells builds apart in one word: 0.3.0 for a release, and 0.4.0-dev+COMMIT for other builds.
func (i Info) Short() string {
	if i.released() || i.Commit == "" {
		return i.Version
	}
	return i.Version + "+" + i.Commit
}

func (i Info) released() bool {
	return !strings.HasSuffix(i.Version, "-dev") && !strings.HasSuffix(i.Commit, "-dirty")
}

// String is the version, the commit and the date, as far as they are known.
func (i Info) String() string {
	parts := []string{i.Version}
	if i.Commit != "" {
		parts = append(parts, "commit "+i.Commit)
	} else if !i.released() {
		parts = append(parts, "commit unknown")
	}
	if i.Date != "" {
		parts = append(parts, i.Date)
	}
	return strings.Join(parts, ", ")
}
