package render

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
)

// commandLimit ends a check or a reload that hangs, because all files wait for it. It is a variable
// for tests.
var commandLimit = 5 * time.Minute

// mostOutput is how many bytes of a failed command the user sees.
const mostOutput = 4096

// runShell runs a line of the user. Its error has the end of the output.
func runShell(ctx context.Context, line string) error {
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	var output tail
	r := supervise.RunHook(ctx, line, &output)
	switch {
	case r.Code == 0:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		r.Failure = fmt.Sprintf("it did not end within %v", commandLimit)
	}
	return &commandError{r.Failure, output}
}

// commandError is a command that has failed.
type commandError struct {
	result string // such as its exit code
	output tail
}

func (e *commandError) Error() string { return e.result + e.output.indented() }

// tail keeps the last bytes that it gets.
type tail struct {
	last []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.last = append(t.last, p...)
	t.last = t.last[max(0, len(t.last)-mostOutput):]
	return len(p), nil
}

func (t *tail) indented() string {
	var text strings.Builder
	for line := range strings.Lines(string(t.last)) {
		text.WriteString("\n  " + words.Shown(strings.TrimRight(line, "\r\n")))
	}
	return text.String()
}
