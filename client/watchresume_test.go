package client_test

import (
	"context"
	"fmt"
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

// The server is restarted again and again while clients write. Every watch gets every revision once
// and in order, however fast its reader is.
func TestWatchesSurviveManyRestarts(t *testing.T) {
	s, c := start(t, func(cfg *client.Config) { cfg.WatchBufferBytes = 2 << 10 })
	const rounds, puts, watches = 8, 40, 5
	var chans []client.WatchChan
	for range watches {
		chans = append(chans, c.Watch(timeout(t), "k", client.WithPrefix()))
	}
	wrote := make(chan struct{})
	go func() {
		defer close(wrote)
		for round := range rounds {
			for i := range puts {
				s.Set(fmt.Sprintf("k%d=%d", i, round))
			}
		}
	}()
	for range rounds {
		s.Stop()
		s.Restart(t)
	}
	<-wrote
	for _, ch := range chans {
		next := int64(2)
		for next < rounds*puts+2 {
			r, ok := <-ch
			require.True(t, ok)
			require.NoError(t, r.Err())
			for _, ev := range r.Events {
				require.Equal(t, next, ev.Kv.ModRevision)
				next++
			}
		}
	}
}

// distant is a connection on which each answer takes 20 ms.
type distant struct{ net.Conn }

func (c distant) Read(p []byte) (int, error) {
	time.Sleep(20 * time.Millisecond)
	return c.Conn.Read(p)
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
