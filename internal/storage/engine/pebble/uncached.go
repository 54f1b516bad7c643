package pebble

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// An iterator of pebble allocates two buffers for each block that is not in its cache. That is ten
// times the size of a pod, and most of the time and the garbage of a read of evicted values. A
// reader of a single table can use its buffers again. So Records reads tables itself, and leaves to
// the iterator only what it does not find: records in a memtable, in a newer table, or with damage.

const (
	// keptBuffers is the number of buffer pools that wait for the next read.
	keptBuffers = 4
	// blocksInUse is the most that one read holds: two of the index, the last one with records, and
	// the next one in both its forms.
	blocksInUse = 5
	// A pool with a buffer of more than largestKept bytes is not kept.
	largestKept = 128 << 10
)

// uncachedReads is the state that the reads past pebble's cache share.
type uncachedReads struct {
	tables  atomic.Pointer[tableMap]
	buffers chan *block.BufferPool // no sync.Pool: with cgo, a pool must be released
}

func (u *uncachedReads) start() {
	u.tables.Store(newTableMap(nil))
	u.buffers = make(chan *block.BufferPool, keptBuffers)
}

func (u *uncachedReads) takeBuffers() *block.BufferPool {
	select {
	case pool := <-u.buffers:
		return pool
	default:
		pool := new(block.BufferPool)
		pool.Init(blocksInUse)
		return pool
	}
}

func (u *uncachedReads) keepBuffers(pool *block.BufferPool) {
	if largestBuffer(pool) > largestKept {
		pool.Release()
		return
	}
	select {
	case u.buffers <- pool:
	default:
		pool.Release()
	}
}

// largestBuffer takes all buffers of an idle pool, which has no other way to tell their sizes. The
// values that were read do not tell: a small record can share its block with a large one.
func largestBuffer(pool *block.BufferPool) (size int) {
	var buffers [blocksInUse]block.Value
	for i := range buffers {
		buffers[i] = block.Alloc(0, pool)
	}
	for _, buffer := range buffers {
		size = max(size, cap(buffer.BlockData()))
		buffer.Release()
	}
	return size
}

func (u *uncachedReads) close() {
	for len(u.buffers) > 0 {
		u.takeBuffers().Release()
	}
}

// recordPass is the progress of one call of Records.
type recordPass struct {
	n    int
	key  func(int) []byte
	fn   func([]byte) bool
	next int    // the first record that fn has not got
	want []byte // its key on disk; nil at the end
}

func (p *recordPass) moveTo(i int) {
	p.next = i
	if i < p.n {
		p.want = appendKey(p.want[:0], engine.Key, p.key(i))
	} else {
		p.want = nil
	}
}

// recordsUncached is Records for as many records as it finds. It returns the first one that is
// left, or n if nothing is left to do.
func (e *Engine) recordsUncached(n int, key func(int) []byte, fn func([]byte) bool) (next int) {
	p, pool := &recordPass{n: n, key: key, fn: fn}, e.uncached.takeBuffers()
	defer e.uncached.keepBuffers(pool)
	tables, renewed := e.uncached.tables.Load(), false
	for p.moveTo(0); p.want != nil; {
		before := p.next
		if t := tables.find(p.want); t != nil {
			e.readTable(t, pool, p)
		}
		if p.next > before {
			continue
		}
		if renewed || !e.splitter.hasFlushed(p.want) || !tables.noteMiss() {
			break
		}
		// Without tables, the map finds nothing, and the iterator reports the error.
		levels, _ := e.db.SSTables()
		tables, renewed = newTableMap(levels), true
		e.uncached.tables.Store(tables)
	}
	return p.next
}

// readTable continues a pass while a table has its records. It reports no error: a merge may have
// deleted the file, and the iterator will meet each other fault, too.
func (e *Engine) readTable(t *tablePlace, pool *block.BufferPool, p *recordPass) {
	path := e.fs.PathJoin(e.dir, t.file)
	unpin, ok := e.catalog.pin(path)
	if !ok {
		return
	}
	defer unpin()
	table, err := e.openTable(path)
	if err != nil {
		return
	}
	sound := false
	defer func() { // also after a panic of the caller
		if sound {
			e.catalog.idle.keep(table)
		} else {
			table.close()
		}
	}()
	err = p.read(t, table.reader, pool)
	sound = err == nil
	if !sound {
		e.badBlocks.add(&pebble.DataCorruptionInfo{Path: path, Details: err})
	}
}

// openTable returns a reader for a file that the caller has pinned.
func (e *Engine) openTable(path string) (*openTable, error) {
	if table := e.catalog.idle.take(path); table != nil {
		return table, nil
	}
	f, err := e.catalog.Open(path)
	if err != nil {
		return nil, err
	}
	reader, err := e.tableReader(f)
	if err != nil {
		e.badBlocks.add(&pebble.DataCorruptionInfo{Path: path, Details: err})
		return nil, errors.Join(err, f.Close())
	}
	return &openTable{path, f, reader}, nil
}

func (p *recordPass) read(
	t *tablePlace, reader *sstable.Reader, pool *block.BufferPool,
) (err error) {
	it, err := reader.NewPointIter(context.Background(), sstable.IterOptions{
		Env: sstable.ReadEnv{Block: block.ReadEnv{BufferPool: pool}}})
	if err != nil {
		return err
	}
	defer func() { err = it.Close() }() // it also returns the error of a seek
	for p.want != nil && t.compare(p.want) == 0 {
		kv := it.SeekGE(p.want, 0)
		if kv == nil || !bytes.Equal(kv.K.UserKey, p.want) || !isValue(kv.Kind()) ||
			!kv.V.IsInPlaceValue() {
			break
		}
		if p.fn(kv.InPlaceValue()) {
			p.moveTo(p.next + 1)
		} else {
			p.moveTo(p.n)
		}
	}
	return nil
}

func isValue(kind pebble.InternalKeyKind) bool {
	return kind == pebble.InternalKeyKindSet || kind == pebble.InternalKeyKindSetWithDelete
}
