package mvcc

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// filled returns a store with n keys below ten prefixes, and values of 100 bytes.
func filled(b *testing.B, n int) (*Store, [][]byte) {
	eng := mem.New()
	s, err := Open(eng, nil)
	if err != nil {
		b.Fatal(err)
	}
	keys := make([][]byte, n)
	value := make([]byte, 100)
	batch := eng.NewBatch()
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "p%d/key%09d", i%10, i)
		s.Put(batch, keys[i], value, 0)
		s.End()
	}
	s.TakeChanges()
	return s, keys
}

// nowhere is a batch that stores nothing.
type nowhere struct{ engine.Batch }

func (nowhere) Set(engine.Space, []byte, []byte)         {}
func (nowhere) DeleteRange(engine.Space, []byte, []byte) {}

func BenchmarkPut(b *testing.B) {
	const n = 200_000
	s, keys := filled(b, n)
	value := make([]byte, 100)
	rng := rand.New(rand.NewPCG(1, 1))
	for b.Loop() {
		s.Put(nowhere{}, keys[rng.IntN(n)], value, 0)
		s.End()
		s.TakeChanges()
		s.View()
	}
}

func BenchmarkInsert(b *testing.B) {
	s, _ := filled(b, 1)
	value := make([]byte, 100)
	rng := rand.New(rand.NewPCG(1, 1))
	key := make([]byte, 0, 32)
	for i := 0; b.Loop(); i++ {
		key = fmt.Appendf(key[:0], "q%09d", rng.IntN(1<<30))
		s.Put(nowhere{}, key, value, 0)
		s.End()
		s.TakeChanges()
		s.View()
	}
}

// BenchmarkOpenSaved measures a start with a saved index of a million keys.
func BenchmarkOpenSaved(b *testing.B) {
	s, _ := filled(b, 1_000_000)
	batch := s.eng.NewBatch()
	for !s.Save(batch, 2000) {
	}
	if err := s.eng.Commit(batch); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := Open(s.eng, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkBytes measures the size of a prefix, which quotas need.
func BenchmarkBytes(b *testing.B) {
	s, _ := filled(b, 200_000)
	v := s.Peek()
	r := wire.Range{Lo: "p5/", Hi: "p50"}
	for b.Loop() {
		v.Bytes(r)
		v.Count(r)
	}
}

// scattered returns a store with n stubs, whose keys were written in random order.
func scattered(b *testing.B, n int) *Store {
	s, err := Options{Memory: 1 << 28}.Open(mem.New(), nil)
	if err != nil {
		b.Fatal(err)
	}
	var key []byte
	value := make([]byte, 100)
	for i := range uint64(n) {
		key = fmt.Appendf(key[:0], "q%016x", i*0x9e3779b97f4a7c15)
		s.Put(nowhere{}, key, value, 0)
		s.End()
		if s.TakeChanges(); i%1000 == 0 {
			s.FreeMemory(0)
			s.View()
		}
	}
	return s
}

// BenchmarkSave measures how long it takes to save the index of a large store.
func BenchmarkSave(b *testing.B) {
	s := scattered(b, 5_000_000)
	for b.Loop() {
		for !s.Save(nowhere{}, 2000) {
		}
	}
}

// BenchmarkCollect measures one run of the garbage collector over a large index.
func BenchmarkCollect(b *testing.B) {
	const n = 5_000_000
	s := scattered(b, n)
	for b.Loop() {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapAlloc)/n, "B/key")
	runtime.KeepAlive(s)
}
