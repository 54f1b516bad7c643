//go:build unix

package supervise

import (
	"cmp"
	"errors"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var errNoHelpers = errors.New("this program has not called supervise.Main")

// Run returns when the program has ended. A process runs one program at a time.
func (c *Command) Run() Result {
	if !hasHelpers {
		return NotStarted(errNoHelpers)
	}
	path, err := Find(c.Args[0])
	if err != nil {
		return NotStarted(err)
	}
	u, began := c.Signals.ofUnit(), time.Now()
	environ, endRelay, err := relayNotifications(environFor(c.Args, c.Env, os.Environ()), u)
	if err != nil {
		return NotStarted(err)
	}
	u.programStarts(c.Kind)
	defer u.programHasEnded()
	defer endRelay()

	p := program{Kind: c.Kind, Path: []byte(path), Args: asBytes(c.Args), Env: asBytes(environ),
		Terminal: isOwnTerminal(c.Stdin), Sockets: hasSockets(environ),
		IgnoresPipe: isMainProcess(),
		// The shield costs nothing if there is no terminal to share.
		Shielded:    c.Shielded || !hasTerminal(),
		StopTimeout: cmp.Or(c.StopTimeout, DefaultStopTimeout), Lease: c.deadlines()}
	orders, ended := make(chan order), make(chan struct{})
	var ordering sync.WaitGroup // a late stop must not count for the next program
	defer ordering.Wait()
	defer close(ended)
	passed, repeated := c.Signals.forNewProgram()
	ordering.Go(func() { c.giveOrders(p.Shielded, passed, repeated, orders, ended) })
	if c.Lease == nil && runtime.GOOS == "linux" {
		return c.Signals.judge(c.keepInCaller(p, orders), began)
	}
	return c.Signals.judge(c.keepInSupervisor(p, orders), began)
}

func (c *Command) keepInCaller(p program, orders <-chan order) Result {
	k := &keeper{program: p, stdout: c.Stdout, stderr: c.Stderr, firstHasEnded: c.firstHasEnded}
	suspends, endSuspends := catchSuspends(p.Shielded)
	defer endSuspends()
	started := c.Signals.whileStarting()
	err := k.start(c.input())
	started()
	if err != nil {
		return NotStarted(err)
	}
	go suspendTogether(k.pid, suspends)
	return k.keep(orders)
}

func (c *Command) firstHasEnded() {
	c.Signals.ofUnit().programStops()
	if c.Ended != nil {
		c.Ended()
	}
}

func (c *Command) deadlines() deadlines {
	if c.Lease == nil {
		return deadlines{never, never}
	}
	now := systemClock() // first, so that a pause here makes the times earlier
	end, ttl := now+time.Until(c.Lease.ValidUntil()), c.Lease.TTL()
	return deadlines{end - ttl/termShare, end - ttl/killShare}
}

// giveOrders tells the keeper what happens to the caller, until ended is closed.
func (c *Command) giveOrders(
	shielded bool, passed, repeated <-chan syscall.Signal, orders chan<- order,
	ended <-chan struct{},
) {
	var looks <-chan time.Time
	if c.Lease != nil {
		looks = time.Tick(c.Lease.TTL() / looksPerTTL)
	}
	causeOf := func(sig syscall.Signal, mayFinish bool) *stopCause {
		typed := isTyped(sig)
		return &stopCause{Signal: cmp.Or(sig, unix.SIGTERM), Typed: typed && !shielded,
			ToGroup: typed && shielded, MayFinish: mayFinish}
	}
	var hurries <-chan syscall.Signal // a repeated stop must not overtake the first one
	for stop, lost, struck := c.Stop, c.Lost, c.Signals.watchdogStrikes(); ; {
		var o order
		select {
		case <-stop:
			c.Signals.ofUnit().programStops()
			// A task that has failed would run again, also if it finished.
			o.Stop = causeOf(c.Signals.stopSignal(), c.Kind == Task && !c.Signals.hasVerdict())
			stop, struck, hurries = nil, nil, repeated
		case <-struck: // a program that hangs serves nobody, so it need not wait for Stop
			c.Signals.ofUnit().programStops()
			o.Stop = causeOf(c.Signals.stopSignal(), false)
			stop, struck, hurries = nil, nil, repeated
		case sig := <-hurries:
			o.Stop = causeOf(sig, false)
		case o.Pass = <-passed:
		case <-looks:
			o.Lease = new(c.deadlines())
		case <-lost:
			o.Lease, lost, looks = &deadlines{}, nil, nil
		case <-ended:
			return
		}
		select {
		case orders <- o:
		case <-ended:
			return
		}
	}
}
