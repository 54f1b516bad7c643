// Package release knows the releases of cairn, and builds them from the history of git.
package release

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

// Release is a released version of cairn.
type Release struct {
	Version string
	Commit  string // the first 8 digits of its hash
}

// All are the releases, the oldest first. "make release" adds to it.
//
// 142012fa is released, too. Its program differs from 0.4.0 only in the number of the version, so
// the fixtures and records of 3568acf4 stand for it.
var All = []Release{
	{"0.1.0", "bf1506c9"},
	{"0.2.0", "bc8fa494"},
	{"0.3.0", "6b716841"},
	{"0.4.0", "3568acf4"},
	{"0.5.0", "b7d925e0"},
	{"0.6.0", "fdaa14e8"},
	{"0.7.0", "ee61aafc"},
	{"0.8.0", "485c9052"},
	{"0.9.0", "f44c3703"},
	{"0.10.0", "4a74fb52"},
	{"0.11.0", "55688b96"},
	{"0.12.0", "3feffd64"},
}

// Previous is the version of the last release in All. A member runs only beside that one.
const Previous = buildinfo.Previous

// Commits are the commits of All.
var Commits = func() (commits []string) {
	for _, r := range All {
		commits = append(commits, r.Commit)
	}
	return commits
}()

// Build returns the path of the program cairn of a commit or a version. It builds the program once,
// without cgo as in the packages, and keeps it in the user's cache directory. Several processes may
// call it at the same time.
func Build(commit string) (path string, err error) {
	id, err := Resolve(commit)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "cairn", "releases", id)
	path = filepath.Join(dir, "cairn")
	if runtime.GOOS == "windows" {
		path += ".exe"
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(dir, "source")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(source) }()
	if err := Extract(id, source); err != nil {
		return "", err
	}
	built := filepath.Join(source, "built")
	// The path of the package depends on the commit. The linker ignores the other one.
	const in = " -X github.com/cairn-kv/cairn/internal/"
	stamp := in + "buildinfo.stampedCommit=" + id + in + "base/buildinfo.stampedCommit=" + id
	_, err = output(source, "go", "build", "-buildvcs=false", "-ldflags", "-s "+stamp,
		"-o", built, "./cmd/cairn")
	if err != nil {
		return "", err
	}
	return path, os.Rename(built, path)
}

// Resolve returns the name that a commit or a version has in Commits.
func Resolve(commit string) (string, error) {
	for _, r := range All {
		if r.Version == commit {
			commit = r.Commit
		}
	}
	hash, err := output("", "git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("%w\nin a shallow clone, run: git fetch --unshallow", err)
	}
	return string(hash[:8]), nil
}

// Root returns the top directory of the working tree.
func Root() (string, error) {
	root, err := output("", "git", "rev-parse", "--show-toplevel")
	return strings.TrimSpace(string(root)), err
}

// Extract writes the files of a commit into dir, which is an absolute path.
func Extract(commit, dir string) error {
	root, err := Root()
	if err != nil {
		return err
	}
	const archive = "source.tar"
	_, err = output(root, "git", "archive", "-o", filepath.Join(dir, archive), commit)
	if err != nil {
		return err
	}
	if _, err := output(dir, "tar", "-xf", archive); err != nil {
		return err
	}
	return os.Remove(filepath.Join(dir, archive))
}

func output(dir, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
