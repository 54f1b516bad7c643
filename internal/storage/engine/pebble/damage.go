package pebble

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Monitor implements engine.Engine.
func (e *Engine) Monitor() *engine.Monitor { return &e.monitor }

// damaged is told of each read that finds a damaged table. Pebble may hold its lock.
func (e *Engine) damaged(info pebble.DataCorruptionInfo) {
	e.badBlocks.add(&info)
	_ = e.monitor.Report(e.damageOf(&info))
}

func (e *Engine) damageOf(info *pebble.DataCorruptionInfo) *engine.Damage {
	d := &engine.Damage{Cause: fmt.Errorf("%s: %w", info.Path, info.Details)}
	if first := info.Bounds.Start; len(first) > 0 && first[0] == byte(engine.Index) {
		d.Drop = e.dropIndex // no space follows Index
	}
	return d
}

// wrap gives an error of pebble its place. what is the call that has failed.
func (e *Engine) wrap(what string, err error) error {
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		return e.damageOf(info)
	}
	err = fmt.Errorf("engine: %s %s: %w", what, e.dir, err)
	if pebble.IsCorruptionError(err) {
		return e.monitor.Report(&engine.Damage{Cause: err})
	}
	return err
}

// dropIndex is Damage.Drop. After a DeleteRange, a merge would still read the tables.
func (e *Engine) dropIndex() error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.Flush(); err != nil { // Excise would wait for a flush without an end
		return err
	}
	return e.change(func() error {
		return e.db.Excise(context.Background(),
			pebble.KeyRange{Start: []byte{byte(engine.Index)}, End: allKeys.hi})
	})
}

// Check reads all tables, also the deleted pairs that only a merge would read.
func (e *Engine) Check() error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.db.CheckLevels(nil); err != nil {
		return e.wrap("read", err)
	}
	return nil
}

const (
	maxBadBlocks = 1024
	// badBlockPause keeps a merge, which pebble repeats at once, from spinning.
	badBlockPause = 100 * time.Millisecond
)

// badBlocks is a file system that does not read a block with a wrong checksum twice. Each time,
// pebble would search it for a flipped bit, which takes many seconds in a large block.
type badBlocks struct {
	vfs.FS
	known sync.Map // blockPlace -> error

	mu    sync.Mutex
	count int
}

type blockPlace struct {
	path   string
	offset int64
}

var wrongChecksum = regexp.MustCompile(`block (\d+)/\d+: \w+ checksum mismatch`)

func (b *badBlocks) add(info *pebble.DataCorruptionInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	found := wrongChecksum.FindStringSubmatch(info.Details.Error())
	if found == nil || b.count == maxBadBlocks {
		return
	}
	if offset, err := strconv.ParseInt(found[1], 10, 64); err == nil {
		if _, old := b.known.LoadOrStore(blockPlace{info.Path, offset}, info.Details); !old {
			b.count++
		}
	}
}

// Unwrap implements vfs.FS.
func (b *badBlocks) Unwrap() vfs.FS { return b.FS }

// Open implements vfs.FS.
func (b *badBlocks) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	f, err := readTwice(name, func() (vfs.File, error) { return b.FS.Open(name, opts...) })
	if err != nil {
		return nil, err
	}
	return &readFile{f, b, name}, nil
}

type readFile struct {
	vfs.File
	bad  *badBlocks
	path string
}

// ReadAt implements vfs.File.
func (f *readFile) ReadAt(p []byte, offset int64) (int, error) {
	if err, bad := f.bad.known.Load(blockPlace{f.path, offset}); bad {
		time.Sleep(badBlockPause)
		return 0, err.(error)
	}
	return readTwice(f.path, func() (int, error) { return f.File.ReadAt(p, offset) })
}

// Stat implements vfs.File.
func (f *readFile) Stat() (vfs.FileInfo, error) { return readTwice(f.path, f.File.Stat) }
