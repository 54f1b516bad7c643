// Command dist builds the packages of a release: programs for all systems, Debian packages,
// container images, the Helm chart, lists of what is in the programs (SBOM), and checksums. The
// same commit and the same Go version give the same bytes on every machine.
//
// It needs Go and git, but neither Docker nor root. Run it in the root of the repository.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

// release is what all packages have in common.
type release struct {
	dir     string    // for the packages
	version string    // such as v0.3.0, or v0.4.0-dev.TIME-COMMIT
	commit  string    // 12 digits, with "-dirty" if files were changed after it
	time    time.Time // of the commit; all files in the packages have it
	etcd    string    // version of etcd whose API cairn has, x.y.z
	tracked []string  // paths of all files that git knows
	shell   []file    // completions and man pages
}

// target is a system to build for.
type target struct {
	os   string
	arch string
}

func (t target) String() string { return t.os + "-" + t.arch }

func (t target) goCommand(args ...string) *exec.Cmd {
	c := exec.Command("go", args...)
	c.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0", "GOAMD64=v1",
		"GOARM64=v8.0", "GOEXPERIMENT=", "GOWORK=off")
	c.Stderr = os.Stderr
	return c
}

func main() {
	dir := flag.String("out", "dist", "directory for the packages; its old files are deleted")
	platforms := flag.String("platforms", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,"+
		"windows/amd64,windows/arm64", "systems to build for")
	flag.Parse()
	if err := run(*dir, *platforms); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(dir, platforms string) error {
	// Only a directory that this program has made is replaced, and only by complete packages.
	if old, err := os.ReadDir(dir); err == nil && len(old) > 0 {
		if _, err := os.Stat(filepath.Join(dir, checksums)); err != nil {
			return fmt.Errorf("%s has other files: choose another -out", dir)
		}
	}
	part := filepath.Clean(dir) + ".part"
	if err := os.RemoveAll(part); err != nil {
		return err
	}
	if err := os.MkdirAll(part, 0o755); err != nil {
		return err
	}
	defer os.RemoveAll(part)
	r, err := describe(part)
	if err != nil {
		return err
	}
	if r.shell, err = r.shellFiles(); err != nil {
		return err
	}
	for p := range strings.SplitSeq(platforms, ",") {
		system, arch, ok := strings.Cut(p, "/")
		if !ok {
			return fmt.Errorf("-platforms: %q is not of the form linux/amd64", p)
		}
		if err := r.target(target{system, arch}); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	if err := r.chart(); err != nil {
		return err
	}
	if err := r.sum(); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(part, dir)
}

// target makes all packages for one system.
func (r *release) target(t target) error {
	program, err := r.build(t)
	if err != nil {
		return err
	}
	defer os.RemoveAll(filepath.Dir(program))
	steps := []func(target, string) error{writeNotices, r.archive, r.sbom}
	if t.os == "linux" {
		steps = append(steps, r.deb, r.image, r.clientDeb, r.clientImage)
	}
	for _, step := range steps {
		if err := step(t, program); err != nil {
			return err
		}
	}
	return nil
}

// versionConstant finds the version of etcd in the source. An import would link the whole server
// into this program.
var versionConstant = regexp.MustCompile(`(?m)^const Version = "(.+)"$`)

const versionFile = "internal/server/server.go"

// describe asks git for the commit.
func describe(dir string) (*release, error) {
	commit, err := git("describe", "--always", "--abbrev=12", "--dirty", "--exclude=*")
	if err != nil {
		return nil, err
	}
	seconds, err := git("show", "-s", "--format=%ct")
	if err != nil {
		return nil, err
	}
	unix, err := strconv.ParseInt(cmp.Or(os.Getenv("SOURCE_DATE_EPOCH"), seconds), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	server, err := os.ReadFile(versionFile)
	if err != nil {
		return nil, fmt.Errorf("run this in the root of the repository: %w", err)
	}
	etcd := versionConstant.FindSubmatch(server)
	if etcd == nil {
		return nil, fmt.Errorf("%s has no line %s", versionFile, versionConstant)
	}
	r := &release{dir: dir, commit: commit, time: time.Unix(unix, 0).UTC(), etcd: string(etcd[1])}
	tracked, err := git("ls-files", "-z")
	if err != nil {
		return nil, err
	}
	r.tracked = strings.Split(tracked, "\x00")
	r.version = packageVersion(buildinfo.Version, commit, r.time)
	return r, nil
}

// packageVersion sorts the packages between two releases by time, and below the next release.
func packageVersion(source, commit string, at time.Time) string {
	version := "v" + source
	hash, dirty := strings.CutSuffix(commit, "-dirty")
	if strings.HasSuffix(source, "-dev") {
		version += "." + at.Format("20060102150405") + "-" + hash
	}
	if dirty {
		version += "+dirty"
	}
	return version
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

// clientName is the small program for the machines of applications.
const clientName = "cairn-client"

func clientBeside(program string) string { return filepath.Join(filepath.Dir(program), clientName) }

// build returns the path of cairn for a system, in a temporary directory. cairn-client lies beside
// it. The programs need no shared library.
func (r *release) build(t target) (string, error) {
	dir, err := os.MkdirTemp("", "cairn-dist-")
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "cairn")
	const stamp = " -X github.com/cairn-kv/cairn/internal/base/buildinfo.stamped"
	link := "-s -w -buildid=" + stamp + "Commit=" + r.commit + stamp + "Date=" +
		r.time.Format(time.DateOnly)
	// The go command would write the state of the clone into the program.
	// Only a member serves gRPC's page of traces. The client's checks of health use HTTP/1, and
	// gRPC has its own HTTP/2.
	const clientTags = "grpcnotrace,nethttpomithttp2"
	for path, tags := range map[string]string{program: "", clientBeside(program): clientTags} {
		c := t.goCommand("build", "-trimpath", "-buildvcs=false", "-tags", tags, "-ldflags", link,
			"-o", path, "./cmd/"+filepath.Base(path))
		if err := c.Run(); err != nil {
			_ = os.RemoveAll(dir)
			return "", fmt.Errorf("go build: %w", err)
		}
	}
	return program, nil
}

const checksums = "SHA256SUMS"

// sum writes a file for "sha256sum --check".
func (r *release) sum() error {
	names, err := os.ReadDir(r.dir)
	if err != nil {
		return err
	}
	var out strings.Builder
	for _, n := range names { // sorted by name
		b, err := os.ReadFile(filepath.Join(r.dir, n.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&out, "%x  %s\n", sha256.Sum256(b), n.Name())
	}
	fmt.Print(out.String())
	return r.write(checksums, []byte(out.String()))
}

func (r *release) write(name string, b []byte) error {
	return os.WriteFile(filepath.Join(r.dir, name), b, 0o644)
}
