package v3

import (
	"log/slog"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
)

const (
	// slowRequest is the default of Config.SlowRequest.
	slowRequest = 300 * time.Millisecond
	// slowCallsPerSecond bounds the log. Under overload, each call of the noisy client is slow.
	slowCallsPerSecond = 10
)

// slowCalls logs calls that took long.
type slowCalls struct {
	mu      sync.Mutex
	second  time.Time // when the present one began
	logged  int       // in that second
	omitted int       // since the last line
}

// warn uses the words that operators of etcd search for.
func (s *slowCalls) warn(log *slog.Logger, c *unaryCall, took time.Duration) {
	omitted, ok := s.take(c.began.Add(took))
	if !ok {
		return
	}
	from, _ := access.Source(c.ctx)
	log.Warn("request stats", "start time", c.began.UTC().Format(time.RFC3339Nano),
		"time spent", took.String(), "remote", from, "response type", c.info.FullMethod,
		"request size", requestSize(c.req), "omitted before", omitted)
}

// take reports whether a call gets a line, and how many calls before it have got none.
func (s *slowCalls) take(now time.Time) (omitted int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.second) >= time.Second {
		s.second, s.logged = now, 0
	}
	if s.logged == slowCallsPerSecond {
		s.omitted++
		return 0, false
	}
	s.logged++
	omitted, s.omitted = s.omitted, 0
	return omitted, true
}
