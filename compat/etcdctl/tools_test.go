package etcdctl

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	etcdServer process.Program
	// theirs and ours are directories with an etcdctl and an etcdutl.
	theirs, ours string
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "etcdctl-bin-")
	if err == nil {
		err = build(dir)
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

func build(dir string) (err error) {
	var cairn process.Program
	if etcdServer, cairn, err = process.Build(); err != nil {
		return err
	}
	theirs, ours = filepath.Join(dir, "theirs"), dir
	if err := os.Mkdir(theirs, 0o700); err != nil {
		return err
	}
	for _, name := range []string{"etcdctl", "etcdutl"} {
		path, err := process.Tool(name)
		if err = errors.Join(err, os.Symlink(path, filepath.Join(theirs, name)),
			os.Symlink(cairn.Path, filepath.Join(ours, name))); err != nil {
			return err
		}
	}
	return nil
}

// result has the parts of a run by their names in script.txt.
type result map[string]string

// run runs a row with the tools in bin. dir is the working directory.
func run(t *testing.T, bin, dir string, r row) result {
	ctx := testtime.Context(t)
	cmd := exec.CommandContext(ctx, filepath.Join(bin, "etcd"+r.tool), r.args...)
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stdin, cmd.Stderr = strings.NewReader(r.stdin), &stderr
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	if n, _ := io.CopyN(&stdout, out, 1); n == 1 && r.is("interrupt") {
		require.NoError(t, cmd.Process.Signal(os.Interrupt))
	}
	_, err = stdout.ReadFrom(out)
	require.NoError(t, err)
	_ = cmd.Wait() // the result has the exit code
	require.NoError(t, ctx.Err(), "%s\n%s%s", cmd, &stdout, &stderr)
	return result{"stdout": stdout.String(), "stderr": stderr.String(),
		"code": cmd.ProcessState.String()}
}
