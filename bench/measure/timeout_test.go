package measure

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
)

const requestTimeout = 7 * time.Second

// outage is a server that loses all calls until a moment. They fail after its request timeout.
type outage struct {
	grpc.ClientConnInterface
	until time.Time
}

func (o outage) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	if time.Now().Before(o.until) {
		time.Sleep(requestTimeout)
		return context.DeadlineExceeded
	}
	return nil
}

func TestTimeoutDoesNotLengthenAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := outage{until: time.Now().Add(1200 * time.Millisecond)}
		at, err := firstSuccess(t.Context(), func(ctx context.Context) bool {
			return server.Invoke(ctx, methodPut, nil, nil) == nil
		})
		if err != nil || !at.Equal(server.until) {
			t.Errorf("writes resume at %v, measured %v: %v", server.until, at, err)
		}
	})
}

func TestTimeoutDoesNotShortenAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const wait = 2 * requestTimeout
		p, server := &prober{stop: make(chan struct{})}, outage{until: time.Now().Add(wait)}
		p.begin()
		time.AfterFunc(wait+time.Second, func() { close(p.stop) })
		p.run(t.Context(), server, methodPut, &p.write, func() []byte { return nil })
		if got := p.write.Load().max(); got != wait.Seconds() || p.failed.Load() != 2 {
			t.Errorf("a wait of %v counts as %g s, with %d failures", wait, got, p.failed.Load())
		}
	})
}
