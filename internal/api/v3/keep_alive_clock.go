package v3

import (
	"io"
	"sync"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/api/leaseclock"
)

// clockedStream is a stream of keep-alive requests on which the clock of a test may send, too.
type clockedStream struct {
	grpc.ServerStream
	observer leaseclock.Stream

	mu    sync.Mutex // orders the sends, and the end
	ended bool
}

// attachClock shows the stream to a clock. The handler must end the result before it returns.
func (k *keepAlives) attachClock(clock leaseclock.Clock) *clockedStream {
	s := &clockedStream{ServerStream: k.st}
	k.st = s
	k.clocked = s
	s.observer = clock.Open(k.ctx, func(lease, ttlSeconds int64) {
		v := k.View()
		// The handler sees a broken stream by itself.
		_ = k.send(k.header(v.KV.Rev(), v.Term), lease, ttlSeconds)
	})
	return s
}

func (s *clockedStream) SendMsg(m any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return io.EOF
	}
	return s.ServerStream.SendMsg(m)
}

func (s *clockedStream) end() {
	s.observer.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
}
