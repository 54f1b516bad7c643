package client_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

func TestKeepAliveReopensSoonAndThenMoreSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startLeases(t)
		ch := keepAlive(t.Context(), t, l, 60)
		for range 2 {
			var pauses []int64
			for range 8 {
				s.breaks <- io.EOF
				began := time.Now()
				require.NotNil(t, <-ch)
				pauses = append(pauses, time.Since(began).Milliseconds())
			}
			require.Equal(t, []int64{25, 25, 50, 100, 200, 400, 500, 500}, pauses)
			time.Sleep(time.Second) // the stream works for a while
		}
	})
}

func TestKeepAliveThatRequiresALeaderOutlastsAShortElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startLeases(t)
		var electing atomic.Bool
		s.open = func(context.Context) error {
			if electing.Load() {
				return rpctypes.ErrGRPCNoLeader
			}
			return nil
		}
		outlasts := func(reason error, election time.Duration) bool {
			ctx, cancel := context.WithCancel(client.WithRequireLeader(t.Context()))
			defer cancel()
			ch := keepAlive(ctx, t, l, 60)
			time.Sleep(time.Second)
			electing.Store(true)
			s.breaks <- reason
			time.Sleep(election)
			electing.Store(false)
			return <-ch != nil
		}
		require.False(t, outlasts(rpctypes.ErrGRPCNoLeader, time.Millisecond))
		require.False(t, outlasts(io.EOF, time.Second))
		require.True(t, outlasts(io.EOF, 450*time.Millisecond))
	})
}
