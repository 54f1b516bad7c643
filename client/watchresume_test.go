package client_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/memnet"
)

// distant is a connection on which each answer takes 20 ms. A read returns all that has arrived in
// that time, however the server has cut it into writes.
type distant struct{ net.Conn }

func (c distant) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		return n, err
	}
	arrival := time.Now().Add(20 * time.Millisecond)
	_ = c.SetReadDeadline(arrival)
	more, _ := io.ReadFull(c.Conn, p[n:]) // the next read reports a closed connection
	_ = c.SetReadDeadline(time.Time{})
	time.Sleep(time.Until(arrival))
	return n + more, nil
}

// After a reconnect, the client creates all watches without waiting for each answer.
func TestManyWatchesComeBackTogether(t *testing.T) {
	synctest.Test(t, testManyWatchesComeBackTogether)
}

func testManyWatchesComeBackTogether(t *testing.T) {
	const watches = 500
	far := grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := memnet.Dial(ctx, addr)
		return distant{conn}, err
	})
	s, c := startInMemory(t, func(cfg *client.Config) { cfg.DialOptions = []grpc.DialOption{far} })
	var chans [watches]client.WatchChan
	var created sync.WaitGroup
	for i := range watches {
		created.Go(func() { chans[i] = c.Watch(timeout(t), fmt.Sprintf("k%d", i)) })
	}
	created.Wait()
	s.Stop()
	for i := 0; i < watches; i += 50 {
		s.Set(fmt.Sprintf("k%d=%d", i, i))
	}
	s.Restart(t)
	began := time.Now()
	for i := 0; i < watches; i += 50 {
		r, ok := next(t, chans[i])
		require.True(t, ok)
		require.Equal(t, strconv.Itoa(i), string(r.Events[0].Kv.Value))
	}
	require.Less(t, time.Since(began), watches*20*time.Millisecond/2)
}

// A server may number the watches itself. Each of them gets its own events all the same.
func TestWatchesThatTheServerNumbers(t *testing.T) {
	s, c := start(t)
	s.OwnWatchIDs = true
	chans := make([]client.WatchChan, 50)
	for i := range chans {
		chans[i] = c.Watch(timeout(t), fmt.Sprintf("k%d", i))
	}
	s.Stop()
	s.Restart(t)
	for i, ch := range chans {
		s.Set(fmt.Sprintf("k%d=%d", i, i))
		r, ok := next(t, ch)
		require.True(t, ok)
		require.Equal(t, strconv.Itoa(i), string(r.Events[0].Kv.Value))
	}
}
