package fair

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestSender(t *testing.T) {
	for address, client := range map[string]string{
		"10.0.0.1:5": "10.0.0.1", "[::1]:5": "::1", "@": "local", "": "local",
	} {
		require.Equal(t, turns.Who{Client: client, Connection: address}, Sender("", address))
		require.Equal(t, "ann", Sender("ann", address).Client)
	}
}

func oneProcessor() *Processors {
	return NewProcessors(1, time.Minute)
}

func TestAReadWaitsForOneReadOfANoisyClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := oneProcessor()
		for i := range 50 {
			go func() {
				assert.NoError(t, p.Run(t.Context(), Sender("noisy", fmt.Sprint(i%5)), 1e6,
					func() { time.Sleep(time.Second) }))
			}()
		}
		time.Sleep(1500 * time.Millisecond)
		require.Equal(t, 48, p.Stats().Longest[0].Calls)
		began := time.Now()
		require.NoError(t, p.Run(t.Context(), Sender("modest", ""), 1000, func() {}))
		require.Zero(t, time.Since(began), "a short read")
		require.NoError(t, p.Run(t.Context(), Sender("modest", ""), 1e6, func() {}))
		require.Less(t, time.Since(began), time.Second, "a long one")
		time.Sleep(time.Minute)
		require.Zero(t, p.Stats().Waiting)
	})
}

func TestAWaitEndsWithItsCallerOrInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, who := oneProcessor(), Sender("ann", "")
		first, err := p.Enter(t.Context(), who, Seat)
		require.NoError(t, err)
		never := func() { t.Error("the read has run") }
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.Equal(t, context.DeadlineExceeded, p.Run(ctx, who, Seat, never))
		require.Equal(t, wire.ErrTimeout, p.Run(t.Context(), who, Seat, never))
		p.queue.Limit = 1
		require.Equal(t, wire.OverloadReadQueue, p.Run(t.Context(), who, Seat, never))
		p.Leave(first)
		require.NoError(t, p.Run(t.Context(), who, Seat, func() {}))
	})
}

// etcd serves a burst of lists, however long that takes.
func TestReadsDoNotTimeOutWhileTheQueueMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := oneProcessor()
		var readers sync.WaitGroup
		for range 10 {
			readers.Go(func() {
				assert.NoError(t, p.Run(t.Context(), Sender("ann", ""), Seat,
					func() { time.Sleep(p.timeout - time.Second) }))
			})
		}
		readers.Wait()
	})
}

func TestAReadTimesOutAfterTheQueueHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, who, began := oneProcessor(), Sender("ann", ""), time.Now()
		first, err := p.Enter(t.Context(), who, Seat)
		require.NoError(t, err)
		go func() { // this read hangs, as on a broken disk
			_, err := p.Enter(t.Context(), who, Seat)
			assert.NoError(t, err)
		}()
		synctest.Wait()
		time.AfterFunc(time.Second, func() { p.Leave(first) })
		time.AfterFunc(2*time.Second, func() { // a short read passes, and does not move the queue
			assert.NoError(t, p.Run(t.Context(), Sender("bob", ""), 1000, func() {}))
		})
		_, err = p.Enter(t.Context(), who, Seat)
		require.Equal(t, wire.ErrTimeout, err)
		require.Equal(t, time.Second+p.timeout, time.Since(began))
		require.Zero(t, p.Stats().Waiting)
	})
}
