package gateway

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

type countedMemory struct {
	taken    atomic.Int64
	released chan struct{}
}

func (m *countedMemory) Take(context.Context, int64) (func(), error) {
	m.taken.Add(1)
	return func() { m.released <- struct{}{} }, nil
}

func TestALargeFrameNeedsAUserAndCountsUntilItsAnswer(t *testing.T) {
	memory := &countedMemory{released: make(chan struct{}, 2)}
	get := func(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
		assert.Empty(t, memory.released)
		return &pb.RangeResponse{Count: 1}, nil
	}
	s := newSite(t, &member{rangeKeys: get}, Config{Memory: memory,
		CheckToken: func(_ context.Context, token string) error {
			if token == "" {
				return wire.ErrUserEmpty
			}
			return nil
		}})
	ask := func(token string) string {
		ws := dial(t, s, "/v3/kv/range", http.Header{"Authorization": {token}})
		require.NoError(t, ws.WriteMessage(websocket.TextMessage,
			[]byte(`{"key":"`+strings.Repeat("a", 2*maxUncounted)+`"}`)))
		_, line, err := ws.ReadMessage()
		require.NoError(t, err)
		return string(line)
	}
	require.Contains(t, ask(""), "user name is empty")
	require.Zero(t, memory.taken.Load())
	require.Contains(t, ask("ann"), "count")
	<-memory.released
}

func TestAbortInterruptsOnlyAnOpenCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, err := New(newServer(func(_ any, st grpc.ServerStream) error {
			rpc.OwnerOf(st.Context()).Abort(wire.ErrStopped)
			return nil
		}), Config{})
		require.NoError(t, err)
		defer g.Close()
		for lasts, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
			var interrupted atomic.Bool
			g.call(slowWriter{httptest.NewRecorder(), func() { time.Sleep(lasts) }},
				httptest.NewRequest("POST", watchPath, nil), func() { interrupted.Store(true) })
			time.Sleep(time.Minute)
			require.Equal(t, want, interrupted.Load())
		}
	})
}

type slowWriter struct {
	http.ResponseWriter
	wait func()
}

func (w slowWriter) Write(b []byte) (int, error) {
	w.wait()
	return len(b), nil
}
