package supervise

import (
	"errors"
	"io"
	"time"

	"github.com/spf13/pflag"
)

const (
	// DefaultStopTimeout is the time that a program gets to stop, as in Docker.
	DefaultStopTimeout = 10 * time.Second
	maxStopTimeout     = 365 * 24 * time.Hour // so that no sum of times overflows

	// Without renewals, SIGTERM comes a fifth of the TTL before the lease ends, SIGKILL a tenth.
	termShare = 5
	killShare = 10
	// looksPerTTL is how often the caller looks for a renewal.
	looksPerTTL = 20
)

// Lease is a lease that the caller renews.
type Lease interface {
	ValidUntil() time.Time
	TTL() time.Duration
}

// Kind says when a program has ended, and how it stops.
type Kind int

const (
	// Job has ended when its first process and its background processes have ended. A daemon, which
	// has a session of its own, lives on.
	Job Kind = iota
	// Task is a Job that may finish: a stop sends it no signal until the stop timeout.
	Task
	// Server has ended when its first process has. The other processes are then stopped.
	Server
)

// Command is a program to run.
type Command struct {
	Kind Kind
	Args []string
	Env  []string // of two variables with one name, the program gets the last
	// The program gets the caller's terminal as Stdin only if the caller is in its foreground. It
	// gets another file or a pipe only with PassesInput.
	Stdin       io.Reader
	PassesInput bool
	Stdout      io.Writer
	Stderr      io.Writer

	Signals *Signals // those to pass on, and the one of a stop; nil for none
	// Stop is closed to stop the program. It gets the stop signal of Signals, or else SIGTERM.
	Stop        <-chan struct{}
	StopTimeout time.Duration
	// Shielded gives the program a session of its own on Unix. So Ctrl-C, and each other signal to
	// the caller's process group, ends it only through Stop. Its own "kill 0" does not reach the
	// caller. It can still read the terminal as its input, but cannot open /dev/tty. Without a
	// terminal, each program is shielded.
	Shielded bool

	Lease Lease           // nil if the program needs none
	Lost  <-chan struct{} // closed to kill it: another process may have the lock already

	// Supervisor may be nil. A program that needs one then gets its own.
	Supervisor *Supervisor

	// Ended, if it is set, is called as soon as the first process of a Server has ended.
	Ended func()
}

// AddStopTimeout adds the flag --stop-timeout.
func AddStopTimeout(flags *pflag.FlagSet, timeout *time.Duration, usage string) {
	*timeout = DefaultStopTimeout
	flags.Var((*stopTimeout)(timeout), "stop-timeout", usage)
}

type stopTimeout time.Duration

func (t *stopTimeout) String() string { return time.Duration(*t).String() }
func (t *stopTimeout) Type() string   { return "duration" }

func (t *stopTimeout) Set(text string) error {
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 || d > maxStopTimeout {
		return errors.New("give a time above zero with its unit, such as 30s or 5m")
	}
	*t = stopTimeout(d)
	return nil
}
