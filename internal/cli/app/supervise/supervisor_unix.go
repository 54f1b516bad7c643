//go:build unix

package supervise

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Supervisor is the caller's side of the second process. To start that takes longer than a short
// program runs. So a caller can start it early, and keep it for one program after the other.
//
// It leaves the caller's session with its first program, so each further one must be Shielded.
type Supervisor struct {
	Stdout  io.Writer // of all its programs
	Stderr  io.Writer
	Signals *Signals

	process *supervisorProcess // nil if none runs
}

type supervisorProcess struct {
	link    *net.UnixConn
	reports *json.Decoder
	exit    <-chan syscall.WaitStatus
	orphans *family // in case it is killed
	pid     int
}

// Start does not wait until the process is ready. Run calls it, too, and reports its failure.
func (s *Supervisor) Start() { _ = s.start() }

func (s *Supervisor) start() error {
	if s.process != nil && len(s.process.exit) > 0 { // the next program is not to blame for that
		s.forget()
	}
	if s.process != nil {
		return nil
	}
	if !hasHelpers {
		return errNoHelpers
	}
	self, err := ownProgram()
	if err != nil {
		return err
	}
	link, theirs, err := newLink()
	if err != nil {
		return err
	}
	defer func() { _ = theirs.Close() }()
	defer s.Signals.whileStarting()()
	p := &supervisorProcess{link: link, reports: json.NewDecoder(link), orphans: newFamily()}
	// The link is the standard input, because other descriptors may belong to the user.
	p.pid, p.exit, err = startChild(&exec.Cmd{Path: self, Args: []string{supervisorName},
		Env: []string{}, Stdin: theirs, Stdout: s.Stdout, Stderr: s.Stderr})
	if err != nil {
		_ = link.Close()
		return err
	}
	s.process = p
	return nil
}

// Close ends the process. Call it while no program runs.
func (s *Supervisor) Close() {
	if p := s.process; p != nil {
		if len(p.exit) == 0 { // it has nothing to clean up, and may be suspended or still start
			_ = unix.Kill(p.pid, unix.SIGKILL)
		}
		<-p.exit
		s.forget()
	}
}

func (s *Supervisor) forget() {
	_ = s.process.link.Close()
	s.process = nil
}

func (c *Command) keepInSupervisor(p program, orders <-chan order) Result {
	s, called := c.Supervisor, systemClock()
	if s == nil {
		s = &Supervisor{Stdout: c.Stdout, Stderr: c.Stderr, Signals: c.Signals}
		defer s.Close()
	}
	if err := s.start(); err != nil {
		return NotStarted(fmt.Errorf("cannot start the supervisor of the command: %w", err))
	}
	process := s.process
	if len(process.orphans.strangers) > 0 { // a daemon may have left further ones meanwhile
		process.orphans = newFamily()
	}

	// A write fails if the supervisor has ended. The read of its report then fails, too.
	_ = sendOrder(process.link, order{Start: &p}, c.input())
	ended, sent := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(sent)
		for {
			select {
			case o := <-orders:
				_ = sendOrder(process.link, o, nil)
			case <-ended:
				return
			}
		}
	}()
	r, err := c.readReport(process.reports)
	close(ended)
	<-sent // no order of this program may reach the next one

	r.startup = r.Began - called
	if err == nil && !r.Last {
		return r.Result
	}
	s.forget()
	if status := <-process.exit; err != nil {
		process.orphans.kill()
		return Result{Code: 1, Signaled: true, Outside: true,
			Failure: "the supervisor has ended: " + Result{}.ended(status).Failure}
	}
	return r.Result
}

// readReport returns the report that has the result.
func (c *Command) readReport(reports *json.Decoder) (report, error) {
	for ; ; c.firstHasEnded() {
		var r report
		if err := reports.Decode(&r); err != nil || !r.Early {
			return r, err
		}
	}
}

// kill returns when no process of the family is left.
func (f *family) kill() {
	for f.refresh(); len(f.members) > 0; f.refresh() {
		f.signal(unix.SIGKILL)
		time.Sleep(stoppingPoll)
	}
}
