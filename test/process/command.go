package process

import (
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"

	"github.com/stretchr/testify/require"
)

// Background starts a program that is no Member, such as a proxy or a standby. It ends with the
// test at the latest.
func Background(t testing.TB, program string, args ...string) *Server {
	t.Helper()
	s := &Server{}
	require.NoError(t, s.Exec(append([]string{program}, args...)...))
	t.Cleanup(s.Kill)
	return s
}

// AwaitSuccess waits until the process has ended. It must end without an error.
func (s *Server) AwaitSuccess(t testing.TB) {
	t.Helper()
	s.awaitEnd(t)
	require.True(t, s.Cmd.ProcessState.Success(), "%v: %v: %s",
		s.Cmd, s.Cmd.ProcessState, s.Printed())
}

// awaitEnd shows the stacks of a process that does not end.
func (s *Server) awaitEnd(t testing.TB) {
	t.Helper()
	select {
	case <-s.Ended:
	case <-time.After(testtime.Patience):
		s.Dump()
		s.End()
		t.Fatalf("%v does not end: %s", s.Cmd, s.Printed())
	}
}
