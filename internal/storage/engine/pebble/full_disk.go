package pebble

import (
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// An engine with an owner outlasts a full disk. A table that does not fit fails, which frees its
// space, and pebble tries it again. Other files wait for space, because their failure is final.

// tablePause is the time between a table that did not fit and the next one.
const tablePause = 200 * time.Millisecond

// awaitSpace is the function for vfs.Retry.
func (e *Engine) awaitSpace() bool {
	wait := e.monitor.Waiter()
	return wait != nil && !e.fail.dead() && wait()
}

// outlasts reports whether err is a full disk that the engine waits for.
func (e *Engine) outlasts(err error) bool {
	return vfs.IsNoSpace(err) && e.monitor.Waiter() != nil && !e.fail.dead()
}

// writable returns why the engine takes no commit. While the disk is full, it takes a few, and
// then waits here: nobody could end a wait inside of pebble.
func (e *Engine) writable() error {
	return vfs.Retry(e.awaitSpace, func() error {
		err := e.fail.err()
		if e.outlasts(err) && e.size.pending.Load() < e.debts.memTable/4 {
			return nil
		}
		return err
	})
}

// waitingFS waits for space, except in tables.
type waitingFS struct {
	vfs.FS
	engine *Engine
}

// Unwrap implements vfs.FS.
func (w waitingFS) Unwrap() vfs.FS { return w.FS }

// Create implements vfs.FS.
func (w waitingFS) Create(name string, c vfs.WriteCategory) (f vfs.File, err error) {
	if strings.HasSuffix(name, ".sst") {
		if w.engine.tableDidNotFit.Swap(false) {
			time.Sleep(tablePause)
		}
		return w.FS.Create(name, c)
	}
	err = vfs.Retry(w.engine.awaitSpace, func() (err error) {
		f, err = w.FS.Create(name, c)
		return err
	})
	if err != nil {
		return nil, err
	}
	return waitingFile{f, w.engine}, nil
}

type waitingFile struct {
	vfs.File
	engine *Engine
}

// Write implements vfs.File.
func (f waitingFile) Write(p []byte) (n int, err error) {
	err = vfs.Retry(f.engine.awaitSpace, func() error {
		more, err := f.File.Write(p[n:])
		n += more
		return err
	})
	return n, err
}
