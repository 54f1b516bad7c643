package pebble

import (
	"bytes"
	"context"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Prefetch implements engine.Engine.
func (e *Engine) Prefetch(ctx context.Context, lo, hi []byte, limit int64) {
	tables, _ := e.tables(bounds{appendKey(nil, engine.Key, lo), appendUpper(nil, engine.Key, hi)})
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey)
	})
	for i := 0; i < len(tables) && limit > 0 && ctx.Err() == nil; i++ {
		f, err := e.fs.Open(e.fs.PathJoin(e.dir, tables[i].BackingSSTNum.String()+".sst"))
		if err != nil {
			continue // a merge has replaced the table
		}
		size := min(int64(tables[i].Size), limit)
		cursor := diskqueue.NewCursor(f, func() diskqueue.Debt { return diskqueue.Awaited })
		for at := int64(0); at < size && ctx.Err() == nil; at += diskqueue.MinPiece {
			cursor.ReadAhead(at, at+diskqueue.MinPiece, size)
		}
		limit -= size
		_ = f.Close() // nothing was written
	}
}
