package supervise

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

const (
	// echoWindow joins the copies of one stop signal. timeout(1), for example, signals its child
	// and then its process group.
	echoWindow = 500 * time.Millisecond
	// doubtWindow is how far apart the signals are that a process manager sends to cairn and to the
	// program "at once".
	doubtWindow = 100 * time.Millisecond
	// minDoubt is enough for a manager that sends these signals in one loop.
	minDoubt = 10 * time.Millisecond
	// maxWaitingSignals bounds the signals that wait for a keeper. The kernel, too, joins signals.
	maxWaitingSignals = 32
)

// hangupIgnored says that this process was started as by nohup.
var hangupIgnored = signal.Ignored(syscall.SIGHUP)

// effect is what a signal to cairn does.
type effect int

const (
	passOn effect = iota
	stopProgram
	abortProgram // a stop at once, of a program that has failed
	drop
)

// signalFacts are what the effect of a signal depends on.
type signalFacts struct {
	signal      syscall.Signal
	hangupStops bool          // the terminal has gone, and cairn does not run under nohup
	sinceStop   time.Duration // since the last stop signal; never if there was none
	ofWatchdog  bool          // systemd sends it because the program hangs
}

func isStop(sig syscall.Signal) bool {
	return sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGQUIT
}

func effectOf(f signalFacts) effect {
	stops := isStop(f.signal) || (f.signal == syscall.SIGHUP && f.hangupStops)
	switch {
	case f.signal == syscall.SIGPIPE:
		return drop // it is about the output of cairn
	case f.ofWatchdog && f.sinceStop == never:
		return abortProgram
	case !stops:
		return passOn
	case f.sinceStop < echoWindow:
		return drop
	}
	return stopProgram
}

// Signals are the signals that cairn gets for its program.
type Signals struct {
	// Set these two before the first signal is caught.
	StopsOnly  bool // as in etcdctl, each SIGHUP is a stop, and no other signal is passed on
	RepeatEnds bool // a second stop signal ends the process at once

	source      <-chan os.Signal // nil for the signals of the process
	begin       sync.Once
	hadTerminal bool
	caught      chan os.Signal // those of the process
	passed      chan syscall.Signal
	repeated    chan syscall.Signal // stop signals after the first
	ctx         context.Context     // ends with the first stop signal, or with Release
	cancel      context.CancelFunc
	released    chan struct{}
	unit        *unit         // nil without systemd
	struck      chan struct{} // closed at the signal of the watchdog

	mu        sync.Mutex
	stop      syscall.Signal // the last one
	stopAt    time.Time
	verdict   verdict // of the first one
	verdictAt time.Time
}

// Interrupted is the session of a command. An import of its package would delay the start of the
// supervisor: see init.
type Interrupted interface {
	InterruptBy(catch func(context.Context) context.Context)
}

// TakeSignals makes the interrupts of a command follow this contract, until Release. The context
// of Interruptible and WithCluster then ends with the first stop signal. A signal to pass on is
// dropped if no program runs.
//
// Nothing is caught before that context is made, so Ctrl-C still ends a prompt for a password.
// source is nil for the signals of the process.
func TakeSignals(command Interrupted, source <-chan os.Signal) *Signals {
	s := newSignals(source)
	if source == nil {
		s.unit = unitOfProcess()
	}
	command.InterruptBy(s.catch)
	return s
}

func newSignals(source <-chan os.Signal) *Signals {
	return &Signals{source: source, passed: make(chan syscall.Signal, maxWaitingSignals),
		repeated: make(chan syscall.Signal, 1), released: make(chan struct{}),
		struck: make(chan struct{})}
}

// catch returns one context for all calls. Each of them passes the context of the command.
func (s *Signals) catch(ctx context.Context) context.Context {
	s.begin.Do(func() {
		s.ctx, s.cancel = context.WithCancel(ctx)
		s.hadTerminal = hasTerminal()
		if s.source == nil {
			s.caught = make(chan os.Signal, maxWaitingSignals)
			signal.Notify(s.caught, caughtSignals(s.hadTerminal)...)
			s.source = s.caught
		}
		go s.listen(s.source)
		if s.unit != nil {
			go s.unit.serve(s.released)
		}
		reapFromNow()
	})
	return s.ctx
}

func (s *Signals) listen(source <-chan os.Signal) {
	for {
		select {
		case sig, open := <-source:
			if !open {
				s.receive(syscall.SIGTERM)
				return
			}
			s.receive(sig.(syscall.Signal))
		case <-s.released:
			return
		}
	}
}

// Release ends the context, and gives the signals their usual effect again. After a stop they stay
// caught, so that a second one does not replace the exit code.
func (s *Signals) Release() {
	switch stop := s.stopSignal(); {
	case s.caught == nil:
	case stop != 0 && ownsProcess:
		lastStopSignal.Store(int32(stop))
	default:
		signal.Stop(s.caught)
	}
	close(s.released)
	if s.cancel != nil {
		s.cancel()
	}
}

func (s *Signals) receive(sig syscall.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := signalFacts{signal: sig, sinceStop: never,
		ofWatchdog: s.unit.hasWatchdogStruck(sig == syscall.SIGABRT)}
	if sig == syscall.SIGHUP && !hangupIgnored {
		f.hangupStops = s.StopsOnly || (s.hadTerminal && !hasTerminal())
	}
	if s.stop != 0 {
		f.sinceStop = time.Since(s.stopAt)
	}
	switch effectOf(f) {
	case passOn:
		if !s.StopsOnly {
			offer(s.passed, sig)
		}
	case stopProgram:
		if s.stop != 0 && s.RepeatEnds && ownsProcess {
			endBy(sig)
			os.Exit(codeOfSignals + int(sig))
		}
		if s.stop != 0 {
			offer(s.repeated, sig)
		} else {
			s.verdict, s.verdictAt = s.unit.memoryVerdict(), time.Now()
		}
		s.stop, s.stopAt = sig, time.Now()
		s.cancel()
	case abortProgram:
		s.stop, s.stopAt, s.verdict, s.verdictAt = sig, time.Now(), hung, time.Now()
		s.cancel()
		close(s.struck)
	case drop:
	}
}

func offer(to chan<- syscall.Signal, sig syscall.Signal) {
	select {
	case to <- sig:
	default:
	}
}

// stopSignal returns the last stop signal, or 0.
func (s *Signals) stopSignal() syscall.Signal {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stop
}

// Settle is for a caller that stores the result. Call it as soon as Run has returned, with the time
// at which Run was called. It sets Signaled if a stop signal has come around the program's end.
//
// A process manager may signal the program first, which can exit with 0 before cairn has got its
// own signal. So Settle waits a moment, but not longer than the program has run. It also waits
// after a signal to the supervisor, so that the caller knows of its stop before it blames a task.
//
// For a Shielded program, the supervisor can often tell instead: a stop that has gone to the caller
// alone puts nothing in doubt.
func (s *Signals) Settle(r Result, started time.Time) Result {
	return s.settle(r, started, doubtWindow)
}

// SettleSoon is Settle for a caller that exits next, so that its wait adds to the time of the whole
// command. It waits for a hundredth of the run, because a stop seldom meets a short one.
func (s *Signals) SettleSoon(r Result, started time.Time) Result {
	return s.settle(r, started, min(max(time.Since(started)/100, minDoubt), doubtWindow))
}

func (s *Signals) settle(r Result, started time.Time, longest time.Duration) Result {
	if r.NotStarted || (r.Signaled && !r.Outside) {
		return r
	}
	ended := time.Now()
	time.Sleep(min(longest, ended.Sub(started)-r.startup))
	s.mu.Lock()
	stopped, stopAt := s.stop != 0, s.stopAt
	s.mu.Unlock()
	if r.Signaled || !stopped {
		return r
	}
	told := noTestimony
	if r.witness != nil {
		told = r.witness.askForStop()
	}
	r.Signaled = told == stopSeen || (told == noTestimony && stopAt.After(ended.Add(-doubtWindow)))
	return r
}
