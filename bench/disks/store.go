package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/bench/report"
)

func key(n int) string { return fmt.Sprintf("/registry/pods/default/pod-%09d", n) }

// newValue is half random bytes and half text, so it compresses to about a half.
func newValue(size int) []byte {
	const text = `"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"web"}]},`
	value := make([]byte, 0, size+len(text))
	for len(value) < size/2 {
		value = binary.LittleEndian.AppendUint64(value, rand.Uint64())
	}
	for len(value) < size {
		value = append(value, text...)
	}
	return value[:size]
}

// fill puts n of the keys, in mixed order.
func (c *cluster) fill(ctx context.Context, n int) error {
	order := rand.New(rand.NewPCG(1, uint64(n))).Perm(c.keys)
	for batch := range slices.Chunk(order[:n], 50) {
		var puts []clientv3.Op
		for _, k := range batch {
			puts = append(puts, clientv3.OpPut(key(k), string(newValue(c.valueSize))))
		}
		if _, err := c.client.Txn(ctx).Then(puts...).Commit(); err != nil {
			return fmt.Errorf("fill the store: %w", err)
		}
	}
	return nil
}

// overwriteHalf leaves old values between the present ones.
func (c *cluster) overwriteHalf(ctx context.Context) error { return c.fill(ctx, c.keys/2) }

func (c *cluster) overwriteAndCompact(ctx context.Context) error {
	if err := c.overwriteHalf(ctx); err != nil {
		return err
	}
	return c.compact(ctx)
}

// listAll reads all keys in pages, as an API server does when it fills its cache.
func (c *cluster) listAll(ctx context.Context) error {
	const pageSize = 10_000
	for got := 0; got < c.keys; got += pageSize {
		r, err := c.client.Get(ctx, key(got), clientv3.WithRange(key(c.keys)),
			clientv3.WithLimit(pageSize))
		if err != nil {
			return err
		}
		if int(r.Count) != c.keys-got || len(r.Kvs) != min(pageSize, c.keys-got) {
			return fmt.Errorf("the store has %d of %d keys", got+int(r.Count), c.keys)
		}
	}
	return nil
}

// coldStart cuts the power, and measures from the start of the members to the end of a first use.
func coldStart(use func(*cluster, context.Context) error) measurement {
	return func(c *cluster, ctx context.Context) (report.Sample, error) {
		if c.api != nil {
			c.api.Kill()
		}
		if err := c.cutPower(); err != nil {
			return nil, err
		}
		before, err := meanCounters(c.members)
		if err != nil {
			return nil, err
		}
		return c.withTraffic(func() (report.Sample, error) {
			began := time.Now()
			if err := c.start(ctx); err != nil {
				return nil, err
			}
			sample := report.Sample{report.Start: time.Since(began).Seconds()}
			if err := use(c, ctx); err != nil {
				return sample, err
			}
			sample[report.Time] = time.Since(began).Seconds()
			after, err := meanCounters(c.members)
			if err != nil {
				return sample, err
			}
			sample[report.ColdBytes] = float64(after.Read - before.Read)
			read, err := c.members[0].BytesRead()
			sample[report.ReadBytes] = float64(read)
			return sample, err
		})
	}
}
