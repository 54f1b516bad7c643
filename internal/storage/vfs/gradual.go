package vfs

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
)

const (
	freeStep = 1 << 20 // bytes that are freed at once, for each diskqueue.MinPiece
	// maxRemoved bounds the files that wait, and are open. Then Remove waits.
	maxRemoved = 8
)

// Gradual is OS, but it frees the space of a removed file in small steps, in the background. A file
// system can take 100 ms to free a large file, and a sync of the log would wait for that.
type Gradual struct {
	osFS
	running sync.WaitGroup // one goroutine, while removed has files

	mu      sync.Mutex
	removed []*os.File // they have no names any more
	room    sync.Cond  // removed has become shorter
	closed  bool
}

// NewGradual returns a file system that the caller must close.
func NewGradual() *Gradual {
	g := &Gradual{osFS: osFS{FS: vfs.Default}}
	g.room.L = &g.mu
	return g
}

// RemoveGradually is Gradual.Remove for a single file. It returns when the space is free.
func RemoveGradually(name string) error {
	g := NewGradual()
	defer g.Close()
	defer g.Drain()
	return g.Remove(name)
}

// Remove implements FS. The name is gone when it returns.
func (g *Gradual) Remove(name string) error {
	f := openLarge(name)
	err := g.osFS.Remove(name)
	if f != nil && (err != nil || !lastUser(f) || !g.add(f)) {
		_ = f.Close()
	}
	return err
}

func (g *Gradual) add(f *os.File) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.removed) == maxRemoved {
		g.room.Wait()
	}
	if g.closed {
		return false
	}
	if g.removed = append(g.removed, f); len(g.removed) == 1 {
		g.running.Go(func() {
			for ; f != nil; f = g.next() {
				g.free(f)
			}
		})
	}
	return true
}

// next drops the first file, and returns the one behind it, or nil.
func (g *Gradual) next() *os.File {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.room.Broadcast()
	if g.removed = g.removed[1:]; len(g.removed) == 0 {
		return nil
	}
	return g.removed[0]
}

// free takes a turn in the queue of the disk for each step.
func (g *Gradual) free(f *os.File) {
	defer f.Close() // this frees what is left
	info, err := f.Stat()
	if err == nil { // a crash must not bring the name back with a part of the content
		err = SyncDir(g, filepath.Dir(f.Name()))
	}
	if err != nil {
		return
	}
	queue := diskqueue.Of(f)
	for size := info.Size(); err == nil && size > freeStep && !g.isClosed(); {
		if queue == nil { // the log of another process may use this disk
			began := time.Now()
			size -= freeStep
			err = f.Truncate(size)
			time.Sleep(time.Since(began))
			continue
		}
		debt := g.debt()
		size = max(0, size-queue.Piece(debt)/diskqueue.MinPiece*freeStep)
		err = queue.Do(debt, func() error { return f.Truncate(size) })
	}
}

// debt grows with the files that wait behind the first one.
func (g *Gradual) debt() diskqueue.Debt {
	g.mu.Lock()
	defer g.mu.Unlock()
	return diskqueue.Debt(len(g.removed)-1) / maxRemoved
}

func (g *Gradual) isClosed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.closed
}

// Drain waits until the space of the files that were removed before the call is free.
func (g *Gradual) Drain() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := len(g.removed); n > 0 {
		for last := g.removed[n-1]; slices.Contains(g.removed, last); {
			g.room.Wait()
		}
	}
}

// Close frees all space at once. Afterwards the file system works like OS.
func (g *Gradual) Close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.running.Wait()
}
