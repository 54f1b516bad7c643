// Package launcher is the part of package process that needs no client of etcd. The tests of
// cairn's client import only this part, because "go mod tidy" of each user follows their imports.
package launcher

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/cairn-kv/cairn/internal/base/child"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Server is the process of any server. Its methods return errors, so benchmarks can use it, too.
// The process ends with this program at the latest.
type Server struct {
	Place Place    // network that the process runs in
	Env   []string // nil gives it the variables of this program, without proxies
	Log   string   // file for the output of all runs; without one, the output goes to Out
	Out   *Output  // what the latest process has printed
	child.Process
}

// Exec starts a program, and does not wait until it serves.
func (s *Server) Exec(command ...string) error {
	cmd := exec.Command(command[0], command[1:]...)
	if cmd.Env = s.Env; s.Env == nil {
		cmd.Env = WithoutProxies()
	}
	return s.Run(cmd)
}

// Run is Exec for a command that the caller has prepared.
func (s *Server) Run(cmd *exec.Cmd) error {
	return s.Place.Do(func() (err error) {
		if s.Log != "" {
			s.Process, err = child.StartLogged(cmd, s.Log)
			return err
		}
		out := &Output{}
		s.Process, err = out.start(cmd)
		s.Out = out
		return err
	})
}

// Poll is testtime.Poll, but it gives up when the process has ended. Its error has the last output.
func (s *Server) Poll(ctx context.Context, check func() error) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	err := testtime.Poll(ctx, func() error {
		if !s.Running() {
			giveUp()
			return errors.New("the process has ended")
		}
		return check()
	})
	if err != nil {
		return fmt.Errorf("%w\n%s", err, s.LogTail())
	}
	return nil
}

// WithoutProxies returns the variables of this program, except those that name a proxy.
func WithoutProxies() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(strings.ToLower(v), "=")
		return strings.HasSuffix(name, "_proxy")
	})
}

// Pid returns the process ID.
func (s *Server) Pid() int { return s.Cmd.Process.Pid }

// End ends the process with SIGTERM, and kills it after testtime.Patience.
func (s *Server) End() {
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	s.Terminate(ctx)
}

// Dump makes the process write the stacks of its goroutines, and end.
func (s *Server) Dump() { _ = s.Cmd.Process.Signal(syscall.SIGQUIT) }

// Printed returns the output of the server.
func (s *Server) Printed() string {
	if s.Log == "" {
		return s.Out.String()
	}
	b, err := os.ReadFile(s.Log)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// LogTail returns the last lines of the output.
func (s *Server) LogTail() string {
	lines := strings.Split(strings.TrimSpace(s.Printed()), "\n")
	return strings.Join(lines[max(0, len(lines)-30):], "\n")
}
