//go:build unix

package supervise

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// outputWait is how long the output of a hook may stay open after its end.
const outputWait = 200 * time.Millisecond

// RunHook runs a line for the shell, such as a check or a reload, and returns when the shell has
// ended. What it has started in the background lives on, also after this process. So it gets no
// credentials.
//
// The shell has a session of its own, so Ctrl-C does not stop half of a reload. The end of ctx
// kills it with its children.
func RunHook(ctx context.Context, line string, output io.Writer) Result {
	if err := ctx.Err(); err != nil {
		return NotStarted(err)
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return NotStarted(err)
	}
	defer func() { _ = reader.Close() }()
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Env = environFor(cmd.Args, HideCredentials(os.Environ()), nil)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = writer, writer, &syscall.SysProcAttr{Setsid: true}
	pid, exit, err := startChild(cmd)
	_ = writer.Close()
	if err != nil {
		return NotStarted(err)
	}
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(output, reader)
		copied <- err
	}()

	keepAlive := context.AfterFunc(ctx, func() { _ = syscall.Kill(-pid, syscall.SIGKILL) })
	r := Result{}.ended(<-exit)
	keepAlive()
	_ = reader.SetReadDeadline(time.Now().Add(outputWait)) // a pipe has deadlines
	if <-copied == nil {
		return r
	}
	if err := discardFrom(reader); err != nil && r.Code == 0 {
		return Result{Code: 1,
			Failure: fmt.Sprint("nobody can read the output of its background processes: ", err)}
	}
	return r
}

// discardFrom leaves a reader behind for a pipe that a server has kept. Without one, the server
// would die of SIGPIPE. It ends with the last writer.
func discardFrom(pipe *os.File) error {
	cmd := exec.Command("/bin/sh", "-c", "command -p cat")
	cmd.Stdin, cmd.Dir, cmd.Env = pipe, "/", []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	_, _, err := startChild(cmd)
	return err
}
