// Package child runs a server as a process that ends with this one.
package child

import (
	"context"
	"os"
	"os/exec"
	"syscall"
)

// Process is the latest run of a program. The zero value has not started.
type Process struct {
	Cmd   *exec.Cmd
	Ended chan struct{} // closed when the process has ended
}

// Start starts cmd.
func Start(cmd *exec.Cmd) (Process, error) {
	cmd.SysProcAttr = DieWithParent()
	if err := cmd.Start(); err != nil {
		return Process{}, err
	}
	p := Process{cmd, make(chan struct{})}
	go func() {
		_ = cmd.Wait() // cmd.ProcessState has the result
		close(p.Ended)
	}()
	return p, nil
}

// StartLogged is Start, and appends the output to a file.
func StartLogged(cmd *exec.Cmd, file string) (Process, error) {
	log, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return Process{}, err
	}
	defer func() { _ = log.Close() }() // the process has a copy
	cmd.Stdout, cmd.Stderr = log, log
	return Start(cmd)
}

// Running reports whether the process has started and not ended.
func (p *Process) Running() bool {
	select {
	case <-p.Ended:
		return false
	default:
		return p.Cmd != nil
	}
}

// Kill ends the process as a crash does, and waits for its end.
func (p *Process) Kill() {
	if p.Running() {
		_ = p.Cmd.Process.Kill() // it may have ended in the meantime
		<-p.Ended
	}
}

// Terminate sends SIGTERM, and waits for the end. It kills the process when ctx ends.
func (p *Process) Terminate(ctx context.Context) {
	if p.Running() && p.Cmd.Process.Signal(syscall.SIGTERM) == nil {
		select {
		case <-p.Ended:
		case <-ctx.Done():
		}
	}
	p.Kill()
}
