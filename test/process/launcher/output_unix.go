//go:build unix

package launcher

import (
	"errors"
	"os"
	"os/exec"
	"syscall"

	"github.com/cairn-kv/cairn/internal/base/child"
)

// start starts cmd with a pipe that String also reads. So a test that has got a response sees each
// line that the server has printed before it, also if the goroutine of the pipe is late.
func (o *Output) start(cmd *exec.Cmd) (child.Process, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return child.Process{}, err
	}
	defer func() { _ = w.Close() }() // the process has a copy
	pipe, err := r.SyscallConn()
	if err != nil {
		return child.Process{}, errors.Join(err, r.Close())
	}
	// After the end of the pipe, this fails, and nothing is left to read.
	o.catchUp = func() { _ = pipe.Control(func(fd uintptr) { o.readPipe(fd) }) }
	cmd.Stdout, cmd.Stderr = w, w
	process, err := child.Start(cmd)
	if err != nil {
		return process, errors.Join(err, r.Close())
	}
	// A server that runs under another program has ended only when the pipe has.
	ended := make(chan struct{})
	go func() {
		_ = errors.Join(pipe.Read(o.readPipe), r.Close())
		<-process.Ended
		close(ended)
	}()
	return child.Process{Cmd: cmd, Ended: ended}, nil
}

// readPipe takes what is in the pipe, without waiting.
func (o *Output) readPipe(fd uintptr) (ended bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var part [4 << 10]byte
	for {
		n, err := syscall.Read(int(fd), part[:])
		if n <= 0 {
			return !errors.Is(err, syscall.EAGAIN)
		}
		o.b.Write(part[:n])
	}
}
