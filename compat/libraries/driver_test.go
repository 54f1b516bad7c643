//go:build unix

package libraries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/process/launcher"
	"github.com/cairn-kv/cairn/test/testtime"
)

// driver is the running program of a library. The package's comment has its commands.
type driver struct {
	library
	process.Server
	input io.Writer
	calls atomic.Int64

	mu       sync.Mutex
	refusals []string // errors of the commands
}

func startDriver(t *testing.T, l library, args ...string) *driver {
	d := &driver{library: l}
	cmd := exec.Command(l.command[0], slices.Concat(l.command[1:], args)...)
	cmd.Dir, cmd.Env = *installed, launcher.WithoutProxies()
	var err error
	d.input, err = cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, d.Run(cmd))
	t.Cleanup(d.Kill)
	return d
}

// lines returns the rest of each whole line that begins with the word.
func (d *driver) lines(word string) (found []string) {
	for line := range strings.Lines(d.Out.String()) {
		rest, begins := strings.CutPrefix(line, word)
		if begins && strings.HasSuffix(line, "\n") {
			found = append(found, strings.TrimSpace(rest))
		}
	}
	return found
}

// call sends one command, and waits for its answer.
func (d *driver) call(ctx context.Context, words ...string) (string, error) {
	id := fmt.Sprint("#", d.calls.Add(1), " ")
	if _, err := fmt.Fprintln(d.input, id+strings.Join(words, " ")); err != nil {
		return "", err
	}
	err := testtime.Poll(ctx, func() error {
		if len(d.lines(id)) == 0 {
			return fmt.Errorf("no answer to %q", words)
		}
		return nil
	})
	if err != nil {
		return "", errors.Join(err, ctx.Err())
	}
	status, result, _ := strings.Cut(d.lines(id)[0], " ")
	if status == "ok" {
		return result, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refusals = append(d.refusals, words[0]+": "+result)
	return "", fmt.Errorf("%q: %s", words, result)
}

// failures returns each error that the library has given to its program.
func (d *driver) failures() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Concat(d.refusals, d.lines("failed "))
}
