//go:build e2e

package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	// formForWindows is a block for sh, with the block that replaces it on Windows.
	formForWindows = regexp.MustCompile("```sh\n[^`]*```\n\nOn Windows.*\n\n```bat\n")
	// The comment of a block that goes on says what it must print first, or which metric it sets.
	awaitedOutput = regexp.MustCompile(`^background until grep -q "?(.+?)"? "\$OUT"$`)
	awaitedMetric = regexp.MustCompile(`^background until curl .*/metrics \| grep -q "\^(.+)\$"$`)
)

// blocksForWindows returns the blocks of a page, or of some of its sections.
func blocksForWindows(t *testing.T, page string, headings ...string) []manual.Block {
	text, err := os.ReadFile(filepath.Join("../../..", page))
	require.NoError(t, err)
	text = formForWindows.ReplaceAll(text, []byte("```sh\n"))
	require.NotContains(t, string(text), "```bat", "the block for sh must stand before it")
	changed := filepath.Join(t.TempDir(), filepath.Base(page))
	require.NoError(t, os.WriteFile(changed, text, 0o600))
	inside, all, err := manual.Split(changed, headings...)
	require.NoError(t, err)
	if len(headings) > 0 {
		return inside
	}
	return all
}

// console runs commands in cmd.exe, with the folder of the package in its PATH.
type console struct {
	t   *testing.T
	dir string
}

// start begins the commands of a block. They end with the test at the latest.
func (c console) start(commands string) *process.Server {
	// A batch file needs two percent signs for the variable of a loop, and a prompt needs one.
	lines := strings.NewReplacer("%i", "%%i", "\n", "\r\n").Replace("@echo off\n" + commands)
	file := filepath.Join(c.t.TempDir(), "block.bat")
	require.NoError(c.t, os.WriteFile(file, []byte(lines), 0o600))
	cmd := exec.Command("cmd", "/c", file)
	cmd.Dir = c.dir
	shell := &process.Server{}
	require.NoError(c.t, shell.Run(cmd))
	c.t.Cleanup(func() { killTree(c.t, shell) })
	return shell
}

func (c console) run(commands string) string {
	shell := c.start(commands)
	shell.AwaitSuccess(c.t)
	return shell.Printed()
}

func newConsole(t *testing.T) console {
	t.Setenv("PATH", filepath.Dir(process.Binary)+";"+os.Getenv("PATH"))
	return console{t, t.TempDir()}
}

// The test needs the ports 2379 and 2380, as the pages do.
func TestTheReadmeAndTheQuickStart(t *testing.T) {
	c := newConsole(t)
	server := &process.Member{Client: "localhost:2379"}
	var printed string             // by the last block that has ended
	var background *process.Server // the last block that goes on
	checked := 0
	blocks := append(blocksForWindows(t, "README.md", "## Install and run"),
		blocksForWindows(t, "docs/start.md")...)
	for _, block := range blocks {
		// The package has the program that these commands would build.
		commands := strings.ReplaceAll(block.Text, "go run ./cmd/cairn", "cairn")
		output := awaitedOutput.FindStringSubmatch(block.Comment)
		metric := awaitedMetric.FindStringSubmatch(block.Comment)
		switch {
		case block.Comment == "build":
			continue // "go install" needs Go
		case block.Comment == "background output":
			testtime.UntilNoError(t, "the output of the page", func() error {
				return block.Check(background.Printed())
			})
			checked++
		case block.Language == "text":
			require.NoError(t, block.Check(printed))
			checked++
		case output != nil:
			background = c.start(commands)
			testtime.Until(t, commands, func() bool {
				return strings.Contains(background.Printed(), output[1])
			})
		case metric != nil:
			background = c.start(commands)
			testtime.Until(t, commands, func() bool {
				_, page, _ := server.Page("/metrics", testtime.Patience)
				return strings.Contains(page, "\n"+metric[1]+"\n")
			})
		default:
			require.Empty(t, block.Comment, "the test does not know this comment")
			printed = c.run(commands)
		}
	}
	require.GreaterOrEqual(t, checked, 6)

	// The undo that cairn proposes works in cmd.exe, also for a key with a space.
	c.run(`cairn put "a key" value` + "\n")
	undo := regexp.MustCompile(`To undo this undo: (.*)`).FindStringSubmatch(
		c.run(`cairn undo "a key" --at rev:2 --created --yes` + "\n"))
	require.NotNil(t, undo)
	require.Empty(t, c.run(`cairn get "a key"`+"\n"))
	c.run(undo[1] + " --yes\n")
	require.Equal(t, "a key\nvalue\n", c.run(`cairn get "a key"`+"\n"))
}

func TestTheZipGivesTheNamesOfEtcd(t *testing.T) {
	c := newConsole(t)
	c.dir = filepath.Dir(process.Binary)
	for range 2 { // again after an upgrade
		c.run("call .\\make-etcd-names.cmd\n")
	}
	require.Contains(t, c.run("etcd --version\n"), "etcd Version: ")
	require.Contains(t, c.run("etcdctl.EXE version\n"), "etcdctl version: ")
	require.Contains(t, c.run("ETCDUTL version\n"), "etcdutl version: ")
}

func TestTheScriptOfTheZipReportsAFailedCopy(t *testing.T) {
	const name = "make-etcd-names.cmd"
	script, err := os.ReadFile(filepath.Join(filepath.Dir(process.Binary), name))
	require.NoError(t, err)
	c := newConsole(t) // its folder has no cairn.exe to copy
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, name), script, 0o600))
	printed := c.run("call .\\" + name + "\necho status %errorlevel%\nexit /b 0\n")
	require.Contains(t, printed, "Could not write etcd.exe")
	require.NotContains(t, printed, "Made ")
	require.Contains(t, printed, "status 1")
}
