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
			[]byte(`{"key":"`+strings.Repeat("a", 2*frameRate)+`"}`)))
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
		g := &Gateway{cfg: Config{Began: func(_ string, abort func()) { abort() },
			Ended: func(string) {}}}
		for lasts, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
			var interrupted atomic.Bool
			_, ended := g.named(httptest.NewRequest("POST", watchPath, nil),
				func() { interrupted.Store(true) })
			time.Sleep(lasts)
			ended()
			time.Sleep(time.Minute)
			require.Equal(t, want, interrupted.Load())
		}
	})
}
