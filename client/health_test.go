package client_test

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

// logText collects a log.
type logText struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logText) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// stuck makes a server accept calls and not answer them until the result is called.
func stuck(s *fakekv.Server) (release func()) {
	free := make(chan struct{})
	s.Hook = func(ctx context.Context, method string, _ any) error {
		select {
		case <-free:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return sync.OnceFunc(func() { close(free) })
}

func inUse(c *client.Client) (out []bool) {
	for _, h := range c.Health() {
		out = append(out, h.InUse)
	}
	return out
}

func TestAStuckServerIsLeftOut(t *testing.T) {
	for name, fail := range map[string]func(*fakekv.Server) func(){
		"frozen": stuck,
		"without a majority": func(s *fakekv.Server) func() {
			var mu sync.Mutex
			err := rpctypes.ErrGRPCTimeout
			s.Hook = func(context.Context, string, any) error {
				mu.Lock()
				defer mu.Unlock()
				return err
			}
			return func() { mu.Lock(); err = nil; mu.Unlock() }
		},
	} {
		test := func(t *testing.T) {
			works, stands := fakekv.StartOn(t, memnet.Listen), fakekv.StartOn(t, memnet.Listen)
			release := fail(stands)
			defer release()
			var reached atomic.Bool
			failing := stands.Hook
			stands.Hook = func(ctx context.Context, method string, req any) error {
				reached.Store(true)
				return failing(ctx, method, req)
			}
			c := dial(t, works, func(cfg *client.Config) {
				cfg.Endpoints = append(cfg.Endpoints, stands.Addr)
				cfg.Log = new(logText).logger()
			})
			// The client calls a server only when its connection is ready. The other server can
			// answer many calls before that.
			began, ctx := time.Now(), timeout(t)
			for after := 0; after < 20; {
				_, err := c.Get(ctx, "a")
				require.NoError(t, err)
				if reached.Load() {
					after++
				}
			}
			require.Less(t, time.Since(began), 4*time.Second, "the server is left after about 2 s")
			testtime.Until(t, "the client to avoid the server", func() bool { return !inUse(c)[1] })
			require.Equal(t, []bool{true, false}, inUse(c))
			require.Error(t, c.Health()[1].Err)

			release()
			testtime.Until(t, "the client to use the server again", func() bool {
				return inUse(c)[1]
			})
			require.NoError(t, c.Health()[1].Err)
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
	}
}

func TestNoServerIsLeftOutIfAllAreStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := fakekv.StartOn(t, memnet.Listen), fakekv.StartOn(t, memnet.Listen)
		defer stuck(a)()
		defer stuck(b)()
		c := dial(t, a, func(cfg *client.Config) { cfg.Endpoints = append(cfg.Endpoints, b.Addr) })
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		_, err := c.Get(ctx, "a")
		require.Equal(t, context.DeadlineExceeded, err)
		require.Equal(t, []bool{true, true}, inUse(c))
	})
}

func TestOneWarningIfACallWithoutADeadlineWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logText
		addr := ports.Free(t)
		c, err := client.New(client.Config{Endpoints: []string{addr}, Log: log.logger()})
		require.NoError(t, err)
		ended := make(chan error)
		go func() { _, err := c.Put(context.Background(), "a", "1"); ended <- err }()
		testtime.Until(t, "the warning", func() bool { return log.String() != "" })
		require.Contains(t, log.String(), "level=WARN msg=\"no endpoint answers")
		require.Contains(t, log.String(), "since=5s calls=1 reasons=\""+addr)
		require.Contains(t, log.String(), "connection refused")
		time.Sleep(time.Second) // there would be more lines by now
		require.Equal(t, 1, bytes.Count([]byte(log.String()), []byte("\n")))
		require.NoError(t, c.Close())
		require.Error(t, <-ended)
	})
}

func TestTheProbeOfAUserReadsNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		works, stands := fakekv.StartOn(t, memnet.Listen), fakekv.StartOn(t, memnet.Listen)
		defer stuck(stands)()
		c := dial(t, works, func(cfg *client.Config) {
			cfg.Endpoints, cfg.Token = append(cfg.Endpoints, stands.Addr), "token"
			cfg.Log = new(logText).logger()
		})
		testtime.Until(t, "the client to avoid the server", func() bool {
			_, err := c.Leases(timeout(t))
			require.NoError(t, err)
			return !inUse(c)[1]
		})
		require.Equal(t, []bool{true, false}, inUse(c))
		require.Empty(t, works.Calls("KV/Range"))
		require.NotEmpty(t, works.Calls("Cluster/MemberList"))
	})
}

func TestTheWarningNamesAnEndpointThatIsFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logText
		s := fakekv.StartOn(t, memnet.Listen)
		defer stuck(s)()
		c := dial(t, s, func(cfg *client.Config) { cfg.Log = log.logger() })
		go func() { _, _ = c.Put(context.Background(), "a", "1") }()
		testtime.Until(t, "the warning", func() bool { return log.String() != "" })
		require.Contains(t, log.String(), `reasons="`+s.Addr+`: no answer"`)
	})
}
