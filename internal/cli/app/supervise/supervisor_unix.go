//go:build unix

package supervise

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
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
	// Label is shown by ps, and does nothing else. With the arguments of the program, a signal to
	// all processes with that command line reaches the witness, too.
	Label []string

	process *supervisorProcess // nil if none runs
}

type supervisorProcess struct {
	link    *net.UnixConn
	exit    <-chan syscall.WaitStatus
	orphans *family // in case it is killed
	pid     int

	sending   sync.Mutex
	reports   chan report // about programs
	questions sync.Map    // of askForStop: a channel for each Ask
	linkEnded chan struct{}
}

func (p *supervisorProcess) send(o order, input *os.File) {
	p.sending.Lock()
	defer p.sending.Unlock()
	_ = sendOrder(p.link, o, input) // it fails if the supervisor has ended, and so does receive
}

// receive returns when the link has ended.
func (p *supervisorProcess) receive() {
	defer close(p.linkEnded)
	defer close(p.reports)
	for messages := json.NewDecoder(p.link); ; {
		var r report
		switch {
		case messages.Decode(&r) != nil:
			return
		case r.Ask != 0:
			p.answered(r.Ask, r.Answer)
		default:
			p.reports <- r // Run waits for it
		}
	}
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
	p := &supervisorProcess{link: link, orphans: newFamily(), reports: make(chan report),
		linkEnded: make(chan struct{})}
	// The link is the standard input, because other descriptors may belong to the user.
	p.pid, p.exit, err = startChild(&exec.Cmd{Path: self, Env: []string{}, Stdin: theirs,
		Args: append([]string{supervisorName}, s.Label...), Stdout: s.Stdout, Stderr: s.Stderr})
	if err != nil {
		_ = link.Close()
		return err
	}
	s.process = p
	go p.receive()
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

	process.send(order{Start: &p}, c.input())
	ended, sent := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(sent)
		for {
			select {
			case o := <-orders:
				process.send(o, nil)
			case <-ended:
				return
			}
		}
	}()
	r, reported := c.readReport(process.reports)
	close(ended)
	<-sent // no order of this program may reach the next one

	r.startup = r.Began - called
	if reported && !r.Last {
		if p.Shielded && len(s.Label) > 0 {
			r.witness = programWitness{process, r.Began}
		}
		return r.Result
	}
	s.forget()
	if status := <-process.exit; !reported {
		process.orphans.kill()
		return Result{Code: 1, Signaled: true, Outside: true,
			Failure: "the supervisor has ended: " + Result{}.ended(status).Failure}
	}
	return r.Result
}

// readReport returns the report that has the result, or false if the link has ended.
func (c *Command) readReport(reports <-chan report) (report, bool) {
	for ; ; c.firstHasEnded() {
		if r, open := <-reports; !r.Early {
			return r, open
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
