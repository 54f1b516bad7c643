//go:build unix

package supervise

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// order is a message to the supervisor. It replaces the one before. Times are those of systemClock,
// so an order is still right if it arrives late.
type order struct {
	TermAt   time.Duration
	KillAt   time.Duration
	Grace    time.Duration // if not 0: stop the command now, and kill it after this time
	Terminal bool          // the command reads from the terminal
}

// systemClock returns a monotonic time that all processes share.
func systemClock() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic(err) // each supported system has this clock
	}
	return time.Duration(t.Nano())
}

// Run returns when the command and its children have ended.
func (c *Command) Run() Result {
	command := exec.Command(c.Args[0])
	if command.Err != nil {
		return failed(command.Err)
	}
	process, link, err := c.startSupervisor(command.Path)
	if err != nil {
		return failed(fmt.Errorf("cannot start the supervisor of the command: %w", err))
	}
	defer func() { _ = link.Close() }()
	ended := make(chan Result, 1)
	go func() {
		var r Result
		unread := json.NewDecoder(link).Decode(&r)
		if err := process.Wait(); unread != nil {
			r = failed(fmt.Errorf("the supervisor has ended (%v): "+
				"check whether children of the command still run", err))
		}
		ended <- r
	}()
	ttl, stop, lost := c.Lease.TTL(), c.Stop, c.Lost
	o := order{Terminal: isOwnTerminal(c.Stdin)}
	for {
		now := systemClock() // first, so that a pause here makes the times earlier
		leaseEnd := now + time.Until(c.Lease.ValidUntil())
		o.TermAt, o.KillAt = leaseEnd-ttl/termShare, leaseEnd-ttl/killShare
		_ = json.NewEncoder(link).Encode(o) // it fails if the supervisor has ended
		select {
		case r := <-ended:
			return r
		case <-stop:
			o.Grace, stop = stopGrace, nil
		case <-lost:
			o.Grace, stop, lost = LostGrace, nil, nil
		case <-time.After(ttl / looksPerTTL):
		}
	}
}

// startSupervisor connects link to the supervisor's standard input. Other descriptors may belong to
// the user.
func (c *Command) startSupervisor(path string) (_ *exec.Cmd, link *os.File, _ error) {
	program, err := ownProgram()
	if err != nil {
		return nil, nil, err
	}
	syscall.ForkLock.RLock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fds[0])
		unix.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}
	link, theirs := os.NewFile(uintptr(fds[0]), "link"), os.NewFile(uintptr(fds[1]), "link")
	defer func() { _ = theirs.Close() }()
	cmd := &exec.Cmd{Path: program, Args: append([]string{supervisorName, path}, c.Args...),
		Env: c.Env, Stdin: theirs, Stdout: c.Stdout, Stderr: c.Stderr}
	if err := cmd.Start(); err != nil {
		_ = link.Close()
		return nil, nil, err
	}
	return cmd, link, nil
}

func isOwnTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0)
	return err == nil && foreground == own
}
