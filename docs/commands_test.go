//go:build e2e && unix

package docs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// readBlocks returns the commands of a page, and the output that it shows. A comment above a block
// of "sh" says how to run it:
//
//	<!-- build -->                     it builds cairn: the test puts its own binary in place
//	<!-- background until COMMAND -->  it goes on; the next block follows when COMMAND succeeds.
//	                                   $OUT is the file of the block's output
//	<!-- until COMMAND -->             the next block follows when COMMAND succeeds
//
// A block of "text" shows the output of the block above it. With "background output" in its
// comment, it shows that of the last block in the background. See [manual.Block.Check].
func readBlocks(t *testing.T, page string) []manual.Block {
	blocks, err := manual.Read(page)
	require.NoError(t, err)
	return blocks
}

// splitBlocks returns the blocks of some sections of a page, and those of the rest.
func splitBlocks(t *testing.T, page string, headings ...string) (inside, outside []manual.Block) {
	inside, outside, err := manual.Split(page, headings...)
	require.NoError(t, err)
	return inside, outside
}

// The commands run as they stand on the page, one block after the other in one shell. Variables
// lead them to a server of the test's own, since port 2379 may be taken.
func TestCommandsOfTheFirstPages(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"../README.md", "../README.zh-CN.md"} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			runPage(t, page, "", "cairn get shop/web/greeting | grep hello\n")
		})
	}
}

// The quick start continues with the server and the key of the README's first section.
func TestCommandsOfTheQuickStart(t *testing.T) {
	t.Parallel()
	before := emptyServer
	first, _ := splitBlocks(t, "../README.md", "## Install and run")
	for _, b := range first {
		if b.Language == "sh" && b.Comment == "" {
			before += b.Text
		}
	}
	runPage(t, "start.md", before, "grep localhost config/db.host\n")
}

// The reader of these pages has a server that runs.
func TestCommandsOfGuides(t *testing.T) {
	t.Parallel()
	guides := []string{"guide/proxy.md", "guide/v2.md", "guide/curl.md",
		"guide/concepts.md", "zh/guide/ctl2.md"}
	recipes, err := filepath.Glob("cookbook/[a-z]*.md") // the Chinese ones have the same commands
	require.NoError(t, err)
	recipes = slices.DeleteFunc(recipes, func(page string) bool {
		return page == fromGitPage || page == runOncePage
	})
	require.Len(t, recipes, 11)
	for _, page := range append(guides, recipes...) {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			runPage(t, page, runningServer, "")
		})
	}
}

const runningServer = emptyServer + "cairn put app/color blue\n"

const emptyServer = `
make build
export PATH="$PWD/bin:$PATH"
OUT=server
cairn --listen-peer-urls http://localhost:2380 \
  --listen-client-urls http://localhost:2379 --advertise-client-urls http://localhost:2379 >$OUT 2>&1 &
eventually grep -q "ready to serve" "$OUT"
`

// The first commands of the page end the alarm of a full database. The last one on the page writes,
// which fails until then. The value is random, because the quota counts compressed bytes.
func TestCommandsAgainstErrors(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/errors.md", "export ETCD_QUOTA_BACKEND_BYTES=8000000"+runningServer+`
head -c 1000000 /dev/urandom >big
while etcdctl put big <big; do :; done
if ETCDCTL_API=2 etcdctl set /app/color red; then exit 1; fi
etcdctl alarm list | grep NOSPACE
`, "")
}

// prelude begins each script. When a command fails, the trap shows its output.
var prelude = testtime.Shell + `
set -e
exec 7>&1 # the trap runs while the output of the failed block still goes to $OUT
trap 'code=$?; [ $code = 0 ] || cat "$OUT" >&7; exit $code' EXIT
`

// runPage runs the commands of a page between those of before and after.
func runPage(t *testing.T, page, before, after string) {
	runBlocks(t, readBlocks(t, page), before, after)
}

func runBlocks(t *testing.T, blocks []manual.Block, before, after string) {
	process.NoteSources()
	dir := t.TempDir()
	client, peer := ports.Free(t), ports.Free(t)
	// The page's ports become free ones.
	pairs := []string{"localhost:2379", atLocalhost(client), "localhost:2380", atLocalhost(peer)}
	for _, second := range []string{"localhost:12379", "localhost:12380"} {
		pairs = append(pairs, second, atLocalhost(ports.Free(t)))
	}
	for _, web := range []string{"8081", "8082", "8088"} {
		free := ports.Free(t)
		pairs = append(pairs, "127.0.0.1:"+web, free,
			"http.server "+web, "http.server -b "+strings.Replace(free, ":", " ", 1))
	}
	pairs = append(pairs, "go run ./cmd/cairn", `"$CAIRN_BIN"`) // the test has built the program
	here := strings.NewReplacer(pairs...).Replace

	script := prelude + here(before)
	type expectation struct {
		out   string
		shown manual.Block
	}
	var expected []expectation
	last, background := "", ""
	for i, b := range blocks {
		out := filepath.Join(dir, fmt.Sprintf("out%d", i))
		text := here(b.Text)
		condition, waits := strings.CutPrefix(here(b.Comment), "background until ")
		switch {
		case b.Language == "text":
			e := expectation{last, manual.Block{Comment: b.Comment, Text: text}}
			if strings.HasPrefix(b.Comment, "background output") {
				e.out = background
			}
			expected = append(expected, e)
		case b.Comment == "build":
			script += fmt.Sprintf("(PATH=%s:$PATH\n%s)\nPATH=$PWD/bin:$PATH\n", dir, text)
		case waits:
			script += fmt.Sprintf("OUT=%s\n{\n%s} >$OUT 2>&1 &\neventually eval '%s'\n", out, text, condition)
			background, last = out, out
		case strings.HasPrefix(b.Comment, "until "):
			script += fmt.Sprintf("OUT=%s\n{\n%s} >$OUT 2>&1\neventually eval '%s'\n", out, text,
				here(strings.TrimPrefix(b.Comment, "until ")))
			last = out
		default:
			require.Empty(t, b.Comment, "an unknown comment above a block")
			script += fmt.Sprintf("OUT=%s\n{\n%s} >$OUT 2>&1\n", out, text)
			last = out
		}
	}
	require.NotEmpty(t, last, "the page has no commands")
	script += here(after)

	installMakefile(t, dir)
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GO="+filepath.Join(dir, "go"), "CAIRN_BIN="+process.Binary,
		"ETCDCTL_ENDPOINTS=http://"+client, "XDG_STATE_HOME="+filepath.Join(dir, "state"))
	if before == "" { // the page starts the server
		cmd.Env = append(cmd.Env, "ETCD_LISTEN_CLIENT_URLS=http://"+client,
			"ETCD_ADVERTISE_CLIENT_URLS=http://"+client, "ETCD_LISTEN_PEER_URLS=http://"+peer,
			"ETCD_INITIAL_ADVERTISE_PEER_URLS=http://"+peer,
			"ETCD_INITIAL_CLUSTER=default=http://"+peer)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	result, err := os.Create(filepath.Join(dir, "result"))
	require.NoError(t, err)
	defer result.Close()
	cmd.Stdout, cmd.Stderr = result, result
	require.NoError(t, cmd.Start())
	// what runs in the background
	defer func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }()
	err = cmd.Wait()
	said, _ := os.ReadFile(result.Name())
	require.NoError(t, err, "%s\n%s", said, script)

	for _, e := range expected {
		check := func() error {
			b, err := os.ReadFile(e.out)
			if err != nil {
				return err
			}
			// The reader uses the default endpoint, which a printed command does not name.
			asRead := strings.NewReplacer(dir, readersDir, " --endpoints http://"+client, "")
			return e.shown.Check(asRead.Replace(string(b)))
		}
		if !strings.HasPrefix(e.shown.Comment, "background output") {
			assert.NoError(t, check())
			continue
		}
		testtime.UntilNoError(t, "the output of the page", check)
	}
}

// readersDir is the working directory in the output on the pages.
const readersDir = "/root"

func atLocalhost(address string) string {
	return "localhost" + address[strings.LastIndexByte(address, ':'):]
}

// installMakefile lets "make build" and "go install" work in dir: the Makefile is the repository's,
// and the go command in its place links the binary that is tested into bin.
func installMakefile(t *testing.T, dir string) {
	makefile, err := os.ReadFile("../Makefile")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Makefile"), makefile, 0o600))
	copier := `#!/bin/sh
case "$*" in
"build -ldflags "*" -o bin/ ./cmd/cairn ./cmd/cairn-client" | "install ./cmd/cairn") ;;
*) echo "unexpected: go $*"; exit 1 ;;
esac
mkdir -p bin && ln -sf "$CAIRN_BIN" bin/cairn
`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte(copier), 0o700))
}
