package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	cairn "github.com/cairn-kv/cairn/client"
)

// The clients that are compared.
const (
	official = "official"
	own      = "own"
)

// program is the same program, written for one of the clients.
type program interface {
	put(ctx context.Context, key, value string) error
	get(ctx context.Context, key string) error
	txn(ctx context.Context, key, value string) error
	// watch reads n events from the revision on, and returns the number of them.
	watch(ctx context.Context, prefix string, revision int64, n int) (int, error)
}

// work is what both clients do.
type work struct {
	name    string
	callers int // at the same time
	call    func(ctx context.Context, p program, key string) error
	events  int // to watch, in the place of calls
	prepare func(ctx context.Context, addr string) error
}

const (
	events      = 1_000_000
	eventPrefix = "event/"
	batch       = 100 // puts in one transaction
)

var value = string(make([]byte, 100))

var works = []work{
	{name: "put, 1 caller", callers: 1, call: put},
	{name: "put, 1000 callers", callers: 1000, call: put},
	{name: "get, 1 caller", callers: 1, call: get},
	{name: "get, 1000 callers", callers: 1000, call: get},
	{name: "txn, 1000 callers", callers: 1000, call: txn},
	{name: "watch 1,000,000 events", events: events, prepare: writeEvents},
}

func put(ctx context.Context, p program, key string) error { return p.put(ctx, key, value) }
func get(ctx context.Context, p program, key string) error { return p.get(ctx, key) }
func txn(ctx context.Context, p program, key string) error { return p.txn(ctx, key, value) }

// measure does the work with one client, and returns what this process used for it.
func measure(ctx context.Context, name, addr string, w work, d time.Duration, profile string) (
	s sample, err error) {
	p, closeClient, err := dial(name, addr)
	if err != nil {
		return s, err
	}
	defer closeClient()
	if err := p.put(ctx, "ready", value); err != nil {
		return s, err
	}
	warm := 0
	if w.call != nil { // the connection and the pools fill
		warm, err = w.calls(ctx, p, d/4)
		if err != nil {
			return s, err
		}
	}
	if profile != "" {
		f, err := os.Create(filepath.Join(profile, fmt.Sprintf("%s, %s.pprof", w.name, name)))
		if err != nil {
			return s, err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return s, err
		}
		defer pprof.StopCPUProfile()
	}
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	cpu, begin := cpuTime(), time.Now()
	var n int
	if w.events > 0 {
		n, err = p.watch(ctx, eventPrefix, 1, w.events)
	} else {
		n, err = w.calls(ctx, p, d)
	}
	took, cpu := time.Since(begin), cpuTime()-cpu
	runtime.ReadMemStats(&after)
	if err != nil {
		return s, err
	}
	return sample{
		CPU:    float64(cpu.Nanoseconds()) / 1000 / float64(n),
		Allocs: float64(after.Mallocs-before.Mallocs) / float64(n),
		Rate:   float64(n) / took.Seconds(),
		Count:  warm + n,
	}, nil
}

// calls lets all callers repeat their call for the duration d, and returns the number of calls.
func (w work) calls(ctx context.Context, p program, d time.Duration) (int, error) {
	var done atomic.Int64
	var failed atomic.Pointer[error]
	var wg sync.WaitGroup
	end := time.Now().Add(d)
	for i := range w.callers {
		wg.Go(func() {
			key := fmt.Sprintf("call/%06d", i)
			n := int64(0)
			for time.Now().Before(end) && failed.Load() == nil {
				if err := w.call(ctx, p, key); err != nil {
					failed.Store(&err)
					return
				}
				n++
			}
			done.Add(n)
		})
	}
	wg.Wait()
	if err := failed.Load(); err != nil {
		return 0, *err
	}
	return int(done.Load()), nil
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// writeEvents writes the keys whose events are watched.
func writeEvents(ctx context.Context, addr string) error {
	c, err := cairn.Connect(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	for i := 0; i < events; i += batch {
		var ops []cairn.Op
		for k := range batch {
			ops = append(ops, cairn.OpPut(fmt.Sprintf("%s%07d", eventPrefix, i+k), value))
		}
		if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

func dial(name, addr string) (program, func(), error) {
	if name == official {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}})
		if err != nil {
			return nil, nil, err
		}
		return officialProgram{c}, func() { _ = c.Close() }, nil
	}
	c, err := cairn.New(cairn.Config{Endpoints: []string{addr}})
	if err != nil {
		return nil, nil, err
	}
	return ownProgram{c}, func() { _ = c.Close() }, nil
}
