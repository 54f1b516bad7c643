package supervise

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"syscall"
	"time"
)

// The exit codes are those of a shell.
const (
	codeCannotStart = 126
	codeNotFound    = 127
	codeOfSignals   = 128 // plus the number of the signal
)

// Result says how a program has ended.
type Result struct {
	Code    int            // the exit code for cairn
	Failure string         // such as "exit status 7"; empty for code 0
	Signal  syscall.Signal // that has ended the first process; 0 if it has exited

	NotStarted bool // no code of the program has run
	// Signaled says that the program has got a signal from cairn, or with cairn. It may have left
	// its work undone, whatever its exit code is.
	Signaled bool
	// Crashed says that the program has failed by itself, whatever stop came with it. It has died
	// of a signal that is no stop signal and that cairn has not sent. Or systemd stops the unit for
	// its watchdog, or for a kill for memory. Failure is not empty then.
	Crashed bool
	// Outside says that somebody else has signaled the supervisor, and so probably the program.
	Outside bool
	Killed  bool // a process has outlasted the stop timeout
	Expired bool // the program was stopped because the lease was lost, or not renewed in time

	startup time.Duration // that has passed before a supervisor has started the program
	witness witness       // nil if a signal can reach the program without its supervisor
}

// witness knows whether the stop of the caller has gone to other processes, too.
type witness interface{ askForStop() testimony }

// testimony says whether a supervisor has got a stop signal.
type testimony int

const (
	noTestimony testimony = iota // there is no supervisor that can tell
	stopSeen
	stopNotSeen
)

// Done reports whether the program has done its work.
func (r Result) Done() bool { return r.Code == 0 && !r.Signaled && !r.Expired }

// NotStarted returns the result of a program that cannot start, such as after an error of Find.
func NotStarted(err error) Result {
	code := codeCannotStart
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = codeNotFound
	}
	return Result{Code: code, Failure: err.Error(), NotStarted: true}
}

// ended adds the status of the first process.
func (r Result) ended(status syscall.WaitStatus) Result {
	switch {
	case status.Signaled():
		r.Signal = status.Signal()
		r.Code, r.Failure = codeOfSignals+int(r.Signal), "signal: "+r.Signal.String()
	case status.ExitStatus() != 0:
		r.Code = status.ExitStatus()
		r.Failure = fmt.Sprint("exit status ", r.Code)
	}
	return r
}

// comesWithAStop has the stop signals, and SIGPIPE: a stop can end the reader of the output first.
func comesWithAStop(sig syscall.Signal) bool {
	return isStop(sig) || sig == syscall.SIGHUP || sig == syscall.SIGPIPE
}

// judged adds why systemd stops the unit. No exit code makes that a success.
func (r Result) judged(v verdict) Result {
	if v == noVerdict || r.NotStarted {
		return r
	}
	if r.Failure != "" {
		v += verdict(" (" + r.Failure + ")")
	}
	r.Crashed, r.Code, r.Failure = true, cmp.Or(r.Code, 1), string(v)
	return r
}

// killed adds that processes have outlasted the stop timeout. Call it after ended.
func (r Result) killed(timeout time.Duration) Result {
	r.Killed = true
	switch late := fmt.Sprintf("did not stop within %v (--stop-timeout)", timeout); {
	case r.Signal == syscall.SIGKILL:
		r.Failure = "it was killed, because it " + late
	case r.Code == 0:
		r.Code = codeOfSignals + int(syscall.SIGKILL)
		r.Failure = "its other processes were killed, because they " + late
	default:
		r.Failure += ", and its other processes were killed, because they " + late
	}
	return r
}
