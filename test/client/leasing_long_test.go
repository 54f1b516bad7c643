//go:build long

package client_test

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/leasing"
)

func newKV(t *testing.T, s *cairntest.Server) client.KV {
	kv, done, err := leasing.NewKV(s.Client(), "leases/")
	require.NoError(t, err)
	t.Cleanup(done)
	return kv
}

func value(t *testing.T, kv client.KV, key string) string {
	t.Helper()
	resp, err := kv.Get(soon(t), key)
	require.NoError(t, err)
	if len(resp.Kvs) == 0 {
		return ""
	}
	return string(resp.Kvs[0].Value)
}

func TestReadsComeFromMemoryUntilSomebodyWrites(t *testing.T) {
	s := cairntest.New(t)
	a, b, plain := newKV(t, s), newKV(t, s), s.Client()
	_, err := a.Put(soon(t), "k", "1")
	require.NoError(t, err)
	require.Equal(t, "1", value(t, a, "k"))
	owner, err := plain.Get(soon(t), "leases/k")
	require.NoError(t, err)
	require.Len(t, owner.Kvs, 1)
	require.Empty(t, owner.Kvs[0].Value)
	require.NotZero(t, owner.Kvs[0].Lease)

	_, err = plain.Put(soon(t), "k", "behind the back") // not allowed: it shows where a reads
	require.NoError(t, err)
	require.Equal(t, "1", value(t, a, "k"))
	require.Equal(t, "behind the back", value(t, b, "k"))

	_, err = b.Put(soon(t), "k", "2")
	require.NoError(t, err)
	require.Equal(t, "2", value(t, a, "k"))
	resp, err := b.Txn(soon(t)).If(client.Compare(client.Value("k"), "=", "2")).
		Then(client.OpPut("k", "3"), client.OpGet("k")).Commit()
	require.NoError(t, err)
	require.True(t, resp.Succeeded)
	require.Len(t, resp.Responses, 2)
	require.Equal(t, "3", value(t, a, "k"))
	require.Equal(t, "", value(t, a, "l"))
	deleted, err := b.Delete(soon(t), "", client.WithPrefix())
	require.NoError(t, err)
	require.EqualValues(t, 1, deleted.Deleted)
	require.Equal(t, "", value(t, a, "k"))
}

// Every read shows the last write that had ended before, whoever made it.
func TestReadsAreLinearizable(t *testing.T) {
	const writes = 50
	// A client leaves a key alone after it had to give it up. So each key gets few writes.
	key := func(write int) string { return fmt.Sprint("k", write/5) }
	s := cairntest.New(t)
	kvs := []client.KV{newKV(t, s), newKV(t, s), newKV(t, s)}
	var mu sync.Mutex
	written := 0 // the largest value whose write has ended
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	var all sync.WaitGroup
	read := make(chan struct{})
	all.Go(func() {
		defer cancel()
		for i := 1; i <= writes && ctx.Err() == nil; i++ {
			if _, err := kvs[i%len(kvs)].Put(soon(t), key(i), fmt.Sprint(i)); err != nil {
				t.Error(err)
				return
			}
			mu.Lock()
			written = i
			mu.Unlock()
			for n := 0; i%5 == 0 && n < 30; n++ { // readers own the key for a while
				select {
				case <-read:
				case <-ctx.Done():
				}
			}
		}
	})
	for _, kv := range kvs {
		all.Go(func() {
			for ctx.Err() == nil {
				mu.Lock()
				least := written
				mu.Unlock()
				got, _ := strconv.Atoi(value(t, kv, key(least)))
				if got < least {
					t.Errorf("read %d after the write of %d", got, least)
					return
				}
				select {
				case read <- struct{}{}:
				default:
					runtime.Gosched() // a read from the cache never waits
				}
			}
		})
	}
	all.Wait()
	require.Equal(t, writes, written)
}

// between is a KV that does something between the leasing KV and the server.
type between struct {
	client.KV
	do func(client.Op) (client.OpResponse, error)
}

func (b *between) Do(_ context.Context, op client.Op) (client.OpResponse, error) { return b.do(op) }

func (b *between) Txn(ctx context.Context) client.Txn { return client.NewTxn(ctx, b.Do) }

// newSlow returns a leasing KV that owns the key "k" with the value "1".
func newSlow(t *testing.T, s *cairntest.Server) (client.KV, *between) {
	c := s.Client()
	direct := c.KV
	b := &between{KV: direct, do: func(op client.Op) (client.OpResponse, error) {
		return direct.Do(soon(t), op)
	}}
	c.KV = b
	kv, done, err := leasing.NewKV(c, "leases/")
	require.NoError(t, err)
	t.Cleanup(done)
	_, err = kv.Put(soon(t), "k", "1")
	require.NoError(t, err)
	require.Equal(t, "1", value(t, kv, "k"))
	return kv, b
}

// The answer to a read comes after a write of the same client has begun and ended.
func TestAReadThatAWriteOvertakes(t *testing.T) {
	kv, b := newSlow(t, cairntest.New(t))
	_, err := kv.Put(soon(t), "k", "2", client.WithIgnoreLease()) // the next read asks the server
	require.NoError(t, err)
	direct := b.do
	read := make(chan string)
	b.do = func(op client.Op) (client.OpResponse, error) {
		b.do = direct
		r, err := direct(op)
		_, putErr := kv.Put(soon(t), "k", "3")
		require.NoError(t, putErr)
		return r, err
	}
	go func() { read <- value(t, kv, "k") }()
	require.Equal(t, "2", <-read)
	require.Equal(t, "3", value(t, kv, "k"))
}

// A write whose caller has given up may reach the server later. Then it does not change a key that
// this client reads from memory.
func TestAWriteThatArrivesLate(t *testing.T) {
	s := cairntest.New(t)
	kv, b := newSlow(t, s)
	direct := b.do
	var late client.Op
	b.do = func(op client.Op) (client.OpResponse, error) {
		late, b.do = op, direct
		return client.OpResponse{}, context.DeadlineExceeded
	}
	_, err := kv.Put(soon(t), "k", "2")
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Equal(t, "1", value(t, kv, "k"))
	_, err = direct(late)
	require.NoError(t, err)
	require.Equal(t, value(t, s.Client(), "k"), value(t, kv, "k"))
}
