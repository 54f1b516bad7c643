package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func streamOf(t testing.TB, e engine.Engine) []byte {
	var out bytes.Buffer
	require.NoError(t, writeStream(&out, e.View()))
	return out.Bytes()
}

func loadStream(t *testing.T, stream []byte, e engine.Engine) error {
	return LoadStream(t.Context(), bytes.NewReader(stream), e)
}

// sampleStream has values of the given sizes in two spaces.
func sampleStream(t testing.TB, sizes ...int) []byte {
	e := mem.New()
	b := e.NewBatch()
	for i, size := range sizes {
		for _, s := range []engine.Space{engine.Key, engine.Index} {
			b.Set(s, fmt.Append(nil, i), bytes.Repeat([]byte{byte(i)}, size))
		}
	}
	require.NoError(t, e.Commit(b))
	return streamOf(t, e)
}

func TestStreamKeepsAllPairs(t *testing.T) {
	sizes := []int{0, 10, blockSize, 3 * blockSize, 1, blockSize}
	e := mem.New()
	require.NoError(t, loadStream(t, sampleStream(t, sizes...), e))
	e = e.Crash()
	for i, size := range sizes {
		value, ok, err := e.Get(engine.Index, fmt.Append(nil, i))
		require.NoError(t, err)
		require.True(t, ok && bytes.Equal(value, bytes.Repeat([]byte{byte(i)}, size)), i)
	}
}

func TestDamagedStreamIsRefused(t *testing.T) {
	good := sampleStream(t, 0, 10)
	load := func(b []byte) error { return loadStream(t, b, mem.New()) }
	for i := range good {
		require.Error(t, load(good[:i]), "cut at %d", i)
		bad := bytes.Clone(good)
		bad[i] ^= 1
		require.Error(t, load(bad), "byte %d", i)
	}
	require.Error(t, load(append(good, 0)))
}

func FuzzStream(f *testing.F) {
	f.Add(sampleStream(f, 0, 10))
	f.Fuzz(func(t *testing.T, b []byte) {
		_ = loadStream(t, b, mem.New())
		// Behind the checksum of a block, which hides most input otherwise.
		in := streamReader{ctx: t.Context(), r: new(bytes.Buffer), pairs: b}
		for in.next(engine.Key) {
		}
	})
}

// unreadable is a view in which one space is damaged.
type unreadable struct {
	engine.View
	space engine.Space
}

func (v unreadable) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	if s == v.space {
		return errors.New("bad block")
	}
	return v.View.Scan(s, lo, hi, fn)
}

func TestOnlyTheSavedIndexMayBeUnreadable(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, writeStream(&out, unreadable{mem.New().View(), engine.Index}))
	require.NoError(t, loadStream(t, out.Bytes(), mem.New()))
	require.Error(t, writeStream(&out, unreadable{mem.New().View(), engine.Key}))
}
