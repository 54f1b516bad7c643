//go:build long

package virtual_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// busySession is a client of etcd that holds a lease of 10 s, and reads a key all the time.
type busySession struct {
	counter
	lost atomic.Bool
}

func (s *busySession) begin(t *testing.T, c *virtual.Cluster, host grpc.DialOption,
	pause time.Duration) {
	k, err := c.NewEtcd(clientv3.Config{Endpoints: c.URLs(),
		DialOptions: append(s.interceptors(), host)})
	require.NoError(t, err)
	time.Sleep(37 * time.Millisecond) // the client connects, and renewals are not in step
	lease, err := k.Grant(t.Context(), 10)
	require.NoError(t, err)
	renewals, err := k.KeepAlive(t.Context(), lease.ID)
	require.NoError(t, err)
	go func() {
		for range renewals {
		}
		s.lost.Store(true)
	}()
	go func() {
		for sleep(t.Context(), pause) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, _ = k.Get(ctx, "key") // it only turns the round robin
			cancel()
		}
	}()
}

// After a refused call and its retry, the round robin of etcd's client stands one turn before the
// sick member. The login of the next keep-alive stream takes that turn, and the stream meets the
// sick member. A lease lasts for only a few such attempts.
func TestBusySessionsWithPasswordsLeaveASickMember(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("k", 32)), 0o600))
	jwt := func(_ *virtual.Member, c *config.Config) {
		c.AuthToken = "jwt,sign-method=HS256,priv-key=" + file
	}
	for name, with := range map[string]struct {
		virtual.Features
		outgoing, oneHost bool
	}{
		"it hears nobody": {Features: virtual.Features{Passwords: true}},
		"nobody hears it": {virtual.Features{Passwords: true, Autopilot: true}, true, false},
		"JWT on one host": {virtual.Features{Passwords: true, Configure: jwt}, false, true},
		"JWT and TLS":     {Features: virtual.Features{Passwords: true, TLS: true, Configure: jwt}},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, with.Features)
				sessions := make([]busySession, 90)
				host := c.Dialer()
				for i := range sessions {
					if !with.oneHost {
						host = c.Dialer()
					}
					sessions[i].begin(t, c, host, time.Duration(300+2*i)*time.Millisecond)
				}
				time.Sleep(time.Second)
				for i := range sessions {
					sessions[i].logins.Store(0)
				}
				sick := c.Followers()[0]
				c.Cut(func(from, to *virtual.Member) bool {
					return with.outgoing && from == sick || !with.outgoing && to == sick
				})
				time.Sleep(15 * time.Second)
				for i := range sessions {
					assert.False(t, sessions[i].lost.Load(), "client %d has lost its lease", i)
					assert.LessOrEqual(t, sessions[i].logins.Load(), int64(2),
						"client %d needs one login for the refusal, and one for its new stream", i)
				}
			})
		})
	}
}

// A client that keeps its token may have no other endpoint. Its new connections must not wait.
func TestASessionWithOneEndpointDelaysNoReadOnASickMember(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		m := c.Followers()[0]
		k := c.Cairn(m.URL())
		lease, err := k.Grant(t.Context(), 60)
		require.NoError(t, err)
		_, err = k.KeepAlive(t.Context(), lease.ID)
		require.NoError(t, err)
		time.Sleep(time.Second)
		m.Isolate()
		for range 150 {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			_, err := k.Get(ctx, "key", client.WithSerializable())
			cancel()
			require.NoError(t, err)
			time.Sleep(100 * time.Millisecond)
		}
	})
}
