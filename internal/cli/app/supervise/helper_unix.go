//go:build unix

package supervise

import (
	"encoding/json"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// runSupervisor is the main function of the supervisor. It returns when the caller has gone, or
// when a program has left a daemon.
func runSupervisor() {
	stops := []os.Signal{unix.SIGINT, unix.SIGQUIT, unix.SIGTERM}
	if !hangupIgnored { // the program inherits that, as nohup wants
		stops = append(stops, unix.SIGHUP)
	}
	// Only the caller stops the program. Nor must a closed stderr, or the watchdog of systemd, end
	// this process.
	caught, log := make(chan os.Signal, 1), &stopLog{}
	signal.Notify(caught, stops...)
	go log.record(caught) // ends with the process
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE, unix.SIGABRT)
	nameProcess(supervisorName)

	link, err := asLink(os.Stdin)
	if err != nil {
		return // the caller reports that
	}
	send := func(r report) error { // several goroutines call it, so it makes only one write
		message, _ := json.Marshal(r) // it has only numbers and texts
		_, err := link.Write(message)
		return err
	}
	orders := receiveOrders(link, func(since time.Duration) {
		go func() { _ = send(report{Ask: since, Answer: log.answer(since)}) }()
	})
	for o := range orders {
		if o.Start == nil {
			continue // it was meant for a program that has ended
		}
		if len(credentialsIn(asStrings(o.Start.Env))) > 0 {
			hideMemory() // they may be for a command that keeps them from its own program
		}
		k := &keeper{program: *o.Start, stdout: os.Stdout, stderr: os.Stderr,
			firstHasEnded: func() { _ = send(report{Early: true}) }}
		r := report{Began: systemClock()}
		r.Result = supervise(k, o.input, orders, stops)
		// The orphans of a daemon would pass for those of the next program, and be stopped with it.
		r.Last = k.family != nil && len(k.family.members) > 0
		if send(r) != nil || r.Last {
			return
		}
	}
}

// supervise runs one program, and witnesses the stop signals meanwhile. input may be nil.
func supervise(k *keeper, input *os.File, orders <-chan order, stops []os.Signal) Result {
	witnessed := make(chan os.Signal, 1)
	signal.Notify(witnessed, stops...)
	defer signal.Stop(witnessed)
	if systemClock() >= k.Lease.TermAt {
		_ = input.Close()
		return Result{Expired: true, NotStarted: true}
	}
	err := k.start(input)
	_ = input.Close()
	if err != nil {
		return NotStarted(err)
	}

	// The program may stay in the caller's process group, and so has the terminal whenever the
	// caller has it. This process must outlive a kill of that group.
	_, _ = unix.Setsid() // it fails only for the leader of a process group
	r := k.keep(orders)
	signal.Stop(witnessed) // it waits for a signal that is being delivered
	r.Outside = len(witnessed) > 0
	r.Signaled = r.Signaled || r.Outside
	return r
}
