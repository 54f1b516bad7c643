package launcher

import (
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"

	"github.com/stretchr/testify/require"
)

// AwaitSuccess waits until the process has ended. It must end without an error.
func (s *Server) AwaitSuccess(t testing.TB) {
	t.Helper()
	s.AwaitExit(t)
	require.True(t, s.Cmd.ProcessState.Success(), "%v: %v: %s",
		s.Cmd, s.Cmd.ProcessState, s.Printed())
}

// AwaitExit waits for the end. It shows the stacks of a process that does not end.
func (s *Server) AwaitExit(t testing.TB) {
	t.Helper()
	select {
	case <-s.Ended:
	case <-time.After(testtime.Patience):
		s.Dump()
		s.End()
		t.Fatalf("%v does not end: %s", s.Cmd, s.Printed())
	}
}
