//go:build unix

package launcher

import (
	"errors"
	"os"
	"syscall"
)

// Pause stops the process with SIGSTOP.
func (s *Server) Pause() error { return s.Cmd.Process.Signal(syscall.SIGSTOP) }

// Resume continues a paused process. It does nothing if the process has ended.
func (s *Server) Resume() error {
	if err := s.Cmd.Process.Signal(syscall.SIGCONT); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
