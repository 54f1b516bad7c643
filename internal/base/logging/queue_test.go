package logging

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// reader takes lines when its gate is open.
type reader struct {
	gate  chan struct{}
	err   error
	lines []string
}

func (r *reader) Write(p []byte) (int, error) {
	if <-r.gate; r.err == nil {
		r.lines = append(r.lines, string(p))
	}
	return len(p), r.err
}

func newQueue() (*queue, *reader) {
	r := &reader{gate: make(chan struct{})}
	q := &queue{out: r}
	q.resumed = func(lost int) { _, _ = fmt.Fprint(q, "lost ", lost) }
	return q, r
}

func TestAHangingReaderCostsOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, r := newQueue()
		began, before := time.Now(), Dropped()
		for i := range 1030 {
			_, _ = fmt.Fprintf(q, "%1024d", i)
		}
		require.Equal(t, lineWithin, time.Since(began))
		require.EqualValues(t, 6, Dropped()-before)
		require.False(t, q.flush())
		require.False(t, q.flush())
		require.Equal(t, lineWithin+flushWithin, time.Since(began))

		close(r.gate)
		synctest.Wait()
		require.Len(t, r.lines, 1025)
		require.Equal(t, "1023", strings.TrimSpace(r.lines[1023]))
		require.Equal(t, "lost 6", r.lines[1024])
		_, _ = fmt.Fprint(q, "at once")
		require.Equal(t, "at once", r.lines[1025])
	})
}

func TestAnExitWaitsForASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, r := newQueue()
		time.AfterFunc(flushWithin/2, func() { close(r.gate) })
		_, _ = fmt.Fprint(q, "last words")
		require.True(t, q.flush())
		require.Equal(t, []string{"last words"}, r.lines)
	})
}

func TestFailedWritesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, r := newQueue()
		close(r.gate)
		before := Dropped()
		for _, r.err = range []error{syscall.ENOSPC, syscall.EPIPE, nil} {
			_, err := fmt.Fprint(q, "line")
			require.NoError(t, err)
		}
		require.EqualValues(t, 2, Dropped()-before)
		require.Equal(t, []string{"line", "lost 2"}, r.lines)
	})
}

func TestCloseWaitsForTheLastLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := Open(Config{Outputs: []string{t.TempDir() + "/log"}})
		require.NoError(t, err)
		r := &reader{gate: make(chan struct{})}
		l.queues[0].out = r
		l.Error("last words")
		time.AfterFunc(flushWithin/2, func() { close(r.gate) })
		require.NoError(t, l.Close())
		require.Len(t, r.lines, 1)
	})
}
