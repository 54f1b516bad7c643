//go:build long

package watch

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// In these tests, work takes no time. So the clock moves only while a stream rests.
func TestWatchersFarBehindYieldToWriters(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const old = farBehind + 3*pageSteps*catchUpRevs
	for _, c := range []struct {
		name   string
		writes int    // in a second
		prefix string // of these writes
		slow   bool
	}{
		{"quiet", busyWrites / 2, "new", false},
		{"busy", busyWrites + 200, "new", true},
		{"faster than the least rate of reads", 4 * leastReads, "new", true},
		{"in the watched range", 4 * leastReads, "old1", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newKeyspace(t)
				write := func(prefix string, n int) {
					k.tx(func(b engine.Batch) {
						for i := range n {
							k.store.Put(b, fmt.Append(nil, prefix, i), nil, 0)
							k.store.End()
						}
					})
				}
				writeOn := func() {
					write(c.prefix, c.writes/10)
					time.Sleep(time.Second / 10)
				}
				write("old", old)
				k.hub.history.count(sharedFrom)
				k.hub.history.writes.forReaders(k.hub.Rev(), time.Now())
				writeOn()

				client := k.connect(Config{})
				client.stream.Create(Create{Range: wire.Prefix("old1"), StartRevision: 1})
				client.stream.Create(Create{Range: wire.One("live")})
				began, behind := time.Now(), func() bool {
					synctest.Wait()
					client.stream.mu.Lock()
					defer client.stream.mu.Unlock()
					return len(client.stream.behind) > 0
				}
				time.Sleep(rateWindow / 2)
				require.Equal(t, c.slow, behind())

				// The other watcher of the stream does not wait.
				for len(client.got) > 0 {
					<-client.got
				}
				k.put("live", "")
				time.Sleep(rateWindow / 2)
				require.EqualValues(t, 1, client.next().WatchId)
				for behind() {
					require.Less(t, time.Since(began), 20*time.Second, "it does not catch up")
					writeOn()
				}
			})
		})
	}
}

// Streams that share pages get the same changes as a stream that reads alone.
func TestSharedHistory(t *testing.T) {
	eng, rng := mem.New(), rand.New(rand.NewPCG(1, 1))
	store, err := mvcc.Open(eng, nil)
	require.NoError(t, err)
	b := eng.NewBatch()
	const revs = 3 * pageSteps * catchUpRevs
	for n := range 2 * revs {
		key := fmt.Sprint(n%3, "/", rng.IntN(10), "/", rng.IntN(600))
		if n%10 == 0 {
			store.Delete(b, wire.One(key))
		} else {
			store.Put(b, []byte(key), fmt.Append(nil, n), 0)
		}
		if n%2 == 1 {
			store.End()
		}
	}
	require.NoError(t, eng.Commit(b))
	v := store.View()

	alone, shared := newHistory(), newHistory()
	shared.count(sharedFrom)
	for n := range 12 {
		r, from, to := wire.Prefix(fmt.Sprint(n%3)), 1+rng.Int64N(2000), v.Rev()-rng.Int64N(2000)
		if n%4 > 1 { // so few changes are found by their keys
			r = wire.Prefix(fmt.Sprint(n%3, "/", n%10))
		}
		require.True(t, v.ScansHistory(r))
		require.Equal(t, readAll(t, alone, v, r, from, to, n%2 == 0),
			readAll(t, shared, v, r, from, to, n%2 == 0))
	}
	require.Empty(t, alone.pages)
	require.InDelta(t, 6, len(shared.pages), 3, "without sharing, they read 36 such pages")
	shared.count(-1)
	require.Empty(t, shared.pages)
}
