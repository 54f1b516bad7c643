//go:build !unix

package supervise

import (
	"cmp"
	"context"
	"io"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// This system has no signals for a program, and does not tell of its children. A stop kills it.

func runHelper()                     {}
func endBy(syscall.Signal)           {}
func reapFromNow()                   {}
func hideMemory()                    {}
func hasTerminal() bool              { return false }
func systemStartBytes() int          { return math.MaxInt32 }
func caughtSignals(bool) []os.Signal { return []os.Signal{os.Interrupt, syscall.SIGTERM} }

// Supervisor does nothing here.
type Supervisor struct {
	Stdout  io.Writer
	Stderr  io.Writer
	Signals *Signals
	Label   []string
}

// Start does nothing here.
func (*Supervisor) Start() {}

// Close does nothing here.
func (*Supervisor) Close() {}

// Run returns when the program has ended.
func (c *Command) Run() Result {
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = environFor(c.Args, c.Env, os.Environ()), c.Stdout, c.Stderr
	if c.PassesInput {
		cmd.Stdin = c.Stdin
	}
	if err := cmd.Start(); err != nil {
		return NotStarted(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()

	var r Result
	var looks, timeout <-chan time.Time
	if c.Lease != nil {
		looks = time.Tick(c.Lease.TTL() / looksPerTTL)
	}
	for stop, lost := c.Stop, c.Lost; ; {
		select {
		case <-ended:
			if c.Ended != nil {
				c.Ended()
			}
			return r.ended(cmd.ProcessState.Sys().(syscall.WaitStatus))
		case <-stop:
			stop, r.Signaled = nil, true // the console tells the program of Ctrl-C, too
			if c.Kind == Task {
				timeout = time.After(cmp.Or(c.StopTimeout, DefaultStopTimeout))
				continue
			}
		case <-timeout:
		case <-lost:
			lost, r.Expired = nil, true
		case <-looks:
			if time.Until(c.Lease.ValidUntil()) > c.Lease.TTL()/killShare {
				continue
			}
			r.Expired = true
		}
		_ = cmd.Process.Kill() // it may have ended
	}
}

// RunHook runs a line for the shell, such as a check or a reload. The end of ctx kills the shell.
func RunHook(ctx context.Context, line string, output io.Writer) Result {
	// A server that the line starts could not write to a pipe after the end of this process.
	file, err := os.CreateTemp("", "cairn-output-")
	if err != nil {
		return NotStarted(err)
	}
	defer func() { _, _ = file.Close(), os.Remove(file.Name()) }()
	cmd := exec.CommandContext(ctx, "cmd", "/C", line)
	cmd.Env, cmd.Stdout, cmd.Stderr = HideCredentials(os.Environ()), file, file
	if err := cmd.Run(); cmd.ProcessState == nil {
		return NotStarted(err)
	}
	if info, err := file.Stat(); err == nil {
		_, _ = io.Copy(output, io.NewSectionReader(file, 0, info.Size()))
	}
	return Result{}.ended(cmd.ProcessState.Sys().(syscall.WaitStatus))
}

// Replace runs a program, and exits with its code: this system cannot replace a process. It returns
// only if the program cannot start.
func Replace(args, environ []string) Result {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the console tells the program, too
	c := Command{Args: args, Env: environ, Stdin: os.Stdin, PassesInput: true, Stdout: os.Stdout,
		Stderr: os.Stderr}
	r := c.Run()
	if !r.NotStarted {
		os.Exit(r.Code)
	}
	return r
}
