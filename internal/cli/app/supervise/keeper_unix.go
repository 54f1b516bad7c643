//go:build unix

package supervise

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/base/child"
)

// These are the times between two looks at the processes: during a stop, and after the first
// process has ended by itself. Then they grow from firstPoll to waitingPoll.
const (
	firstPoll    = time.Millisecond
	stoppingPoll = 50 * time.Millisecond
	waitingPoll  = 500 * time.Millisecond
)

// program is what a keeper starts. JSON would change a string that is no UTF-8.
type program struct {
	Kind        Kind
	Path        []byte
	Args        [][]byte
	Env         [][]byte
	Terminal    bool // it reads from the terminal
	Shielded    bool
	Sockets     bool // see hasSockets
	IgnoresPipe bool // see ignorePipe
	StopTimeout time.Duration
	Lease       deadlines
}

// order is a message to a keeper. It has one field.
type order struct {
	Start *program       `json:",omitempty"` // only for a supervisor
	Lease *deadlines     `json:",omitempty"`
	Stop  *stopCause     `json:",omitempty"`
	Pass  syscall.Signal `json:",omitempty"`
	Ask   time.Duration  `json:",omitempty"` // has a supervisor got a stop signal since then?

	input *os.File // of Start; it may be nil
}

// systemClock returns a monotonic time that all processes share. So deadlines are still right if
// they arrive late.
func systemClock() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic(err) // each supported system has this clock
	}
	return time.Duration(t.Nano())
}

// keeper is the parent of one program. It collects the facts for nextAction, and takes the actions.
type keeper struct {
	program
	stdout        io.Writer
	stderr        io.Writer
	firstHasEnded func() // of a server

	facts    facts
	pid      int // of the first process
	exit     <-chan syscall.WaitStatus
	endedAt  time.Duration
	session  int // that the program has begun in
	family   *family
	stopping bool // no process may stay, not even a daemon
	killed   bool
	told     bool                    // the user knows why the program has not ended
	sent     map[syscall.Signal]bool // to the first process
	result   Result
}

// start starts the program. input may be nil.
func (k *keeper) start(input *os.File) error {
	if k.Terminal {
		if tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil {
			defer func() { _ = tty.Close() }()
			input = tty
		}
	}
	k.facts, k.family = facts{lease: k.Lease, stop: noStop}, newFamily()
	k.sent = map[syscall.Signal]bool{}
	if k.IgnoresPipe {
		ignorePipe()
	}
	err := execute(string(k.Path), asStrings(k.Args), func(path string, args []string) (err error) {
		cmd := &exec.Cmd{Path: path, Args: args, Env: asStrings(k.Env), Stdout: k.stdout,
			Stderr: k.stderr, SysProcAttr: cmp.Or(child.DieWithParent(), &unix.SysProcAttr{})}
		cmd.SysProcAttr.Setsid = k.Shielded
		if input != nil {
			cmd.Stdin = input
		}
		if k.Sockets {
			if err := throughLauncher(cmd, k.IgnoresPipe); err != nil {
				return err
			}
		}
		k.pid, k.exit, err = startChild(cmd)
		return err
	})
	if err != nil {
		return err
	}
	k.family.members[k.pid], k.session = true, k.pid
	if !k.Shielded {
		k.session, _ = unix.Getsid(0)
	}
	return nil
}

// keep returns when the program has ended. The end of orders means that the caller has died.
func (k *keeper) keep(orders <-chan order) Result {
	if k.Shielded {
		defer tieGroup(k.pid)()
	}
	for !k.step() {
		select {
		case o, open := <-orders:
			if !open {
				orders = nil
				k.stopNow()
			}
			k.obey(o)
		case status := <-k.exit:
			k.firstEnded(status)
		case <-time.After(k.untilNextStep()):
		}
	}
	if k.killed {
		return k.result.killed(k.StopTimeout)
	}
	return k.result
}

func (k *keeper) obey(o order) {
	switch {
	case o.Lease != nil:
		k.facts.lease = *o.Lease
	case o.Stop != nil:
		k.stop(*o.Stop)
	case o.Pass != 0 && !k.facts.firstEnded:
		// A new size of the window cuts no work short.
		k.result.Signaled = k.result.Signaled || o.Pass != unix.SIGWINCH
		k.sent[o.Pass] = true
		_ = unix.Kill(k.pid, o.Pass) // it may have ended
	}
}

// stop never makes an earlier stop longer.
func (k *keeper) stop(cause stopCause) {
	killAt := k.facts.stop.KillAt
	k.facts.stop = planStop(cause, systemClock(), k.StopTimeout)
	k.facts.stop.KillAt = min(k.facts.stop.KillAt, killAt)
	if cause.Typed {
		k.stopping, k.result.Signaled = true, true
	}
}

func (k *keeper) stopNow() {
	if !k.stopping {
		k.stop(stopCause{Signal: unix.SIGTERM})
		k.stopping = true
	}
}

func (k *keeper) firstEnded(status syscall.WaitStatus) {
	k.facts.firstEnded, k.endedAt, k.result = true, systemClock(), k.result.ended(status)
	k.result.Crashed = status.Signaled() && !k.sent[status.Signal()] &&
		!comesWithAStop(status.Signal())
	delete(k.family.members, k.pid)
	if k.Kind == Server {
		k.firstHasEnded()
	}
	if k.Kind == Server || status.Signaled() {
		k.stopNow()
	}
}

func (k *keeper) untilNextStep() time.Duration {
	switch next := untilNextAction(k.facts); {
	case k.stopping:
		return min(next, stoppingPoll)
	case k.facts.firstEnded: // a background process, such as tee, often ends a moment later
		return min(next, waitingPoll, firstPoll+k.facts.now-k.endedAt)
	default:
		return next
	}
}

// step sends the signals that are due, and reports whether the program has ended.
func (k *keeper) step() (done bool) {
	k.facts.now = systemClock()
	// Where orphans are not adopted, a process must be known before its parent ends.
	if k.facts.firstEnded || nextAction(k.facts) != wait || (k.stopping && !reapsAll()) {
		k.family.refresh()
	}
	if k.facts.firstEnded && len(k.awaited()) == 0 {
		return true
	}
	if next := nextAction(k.facts); next != wait {
		k.take(next)
	} else if k.facts.firstEnded && !k.stopping {
		k.tellOfJobs()
	}
	return false
}

// awaited returns the processes without which the program has not ended.
func (k *keeper) awaited() []int {
	if k.stopping {
		return k.family.all()
	}
	return k.family.inSession(k.session) // a daemon is meant to outlive the program
}

func (k *keeper) take(next action) {
	k.stopping = true
	// A program that has already failed is to blame, also if it has left processes to stop.
	k.result.Signaled = k.result.Signaled || k.result.Code == 0
	k.result.Expired = k.result.Expired || next == termForLease || next == killForLease
	switch next {
	case signalFirst:
		k.facts.stop.SignalAt = never
		k.signalFirst(k.facts.stop.Signal, k.facts.stop.ToGroup)
	case termFirst:
		k.facts.stop.TermAt = never
		k.signalFirst(unix.SIGTERM, false)
	case termRest, termForLease:
		k.facts.termedAll = true
		k.family.signal(unix.SIGTERM)
		k.family.signal(unix.SIGCONT)
	case killForTimeout, killForLease:
		k.killed = k.killed || next == killForTimeout
		k.sent[unix.SIGKILL] = true
		k.family.signal(unix.SIGKILL)
	case wait:
	}
}

func (k *keeper) signalFirst(sig syscall.Signal, withGroup bool) {
	target := k.pid
	if withGroup {
		target = -k.pid
	}
	k.sent[sig] = true
	_ = unix.Kill(target, sig)    // it may have ended
	k.family.signal(unix.SIGCONT) // a suspended process could not stop
}

func (k *keeper) tellOfJobs() {
	if k.told || k.facts.now-k.endedAt < waitingPoll {
		return
	}
	k.told = true
	held, jobs := "lock", k.awaited()
	if k.Kind == Task {
		held = "task"
	}
	go func() { // the write may block
		_, _ = fmt.Fprintf(k.stderr, "The %s is held until the command's background "+
			"processes %v have ended. Start a daemon with setsid.\n", held, jobs)
	}()
}

func asBytes(texts []string) [][]byte {
	all := make([][]byte, len(texts))
	for i, text := range texts {
		all[i] = []byte(text)
	}
	return all
}

func asStrings(all [][]byte) []string {
	texts := make([]string, len(all))
	for i, text := range all {
		texts[i] = string(text)
	}
	return texts
}
