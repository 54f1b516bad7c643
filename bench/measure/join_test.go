package measure

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
)

// stall is a server that answers in 1 ms, but holds back its answers in one period.
type stall struct {
	grpc.ClientConnInterface
	from  time.Time
	until time.Time
}

func (s stall) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	if !time.Now().Before(s.from) {
		time.Sleep(time.Until(s.until))
	}
	time.Sleep(time.Millisecond)
	return nil
}

func TestAStallCountsForEachPutThatItDelays(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		from  time.Duration // the window lasts from 1000 to 2000 ms
		until time.Duration
		p99   time.Duration
	}{
		"before the window":   {500 * ms, 900 * ms, ms},
		"within the window":   {1200 * ms, 1300 * ms, 91 * ms},
		"beyond its end":      {1900 * ms, 2400 * ms, 491 * ms},
		"in the whole window": {900 * ms, 2400 * ms, 1391 * ms},
		"after the window":    {2100 * ms, 2400 * ms, ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, begin := &prober{stop: make(chan struct{})}, time.Now()
			p.begin()
			time.AfterFunc(3*time.Second, func() { close(p.stop) })
			server := stall{from: begin.Add(c.from), until: begin.Add(c.until)}
			p.run(t.Context(), server, methodPut, &p.write, func() []byte { return nil })
			require.InEpsilon(t, c.p99.Seconds(),
				p99OfDuePuts(p.puts, begin.Add(time.Second), time.Second), 0.02, name)
		})
	}
}
