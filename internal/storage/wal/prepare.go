package wal

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// prepared is a segment file that is not part of the log yet.
type prepared struct {
	file  vfs.File
	path  string
	size  int64
	index uint64 // it will have in its name
	// unfilled is the number of bytes at its end that are only allocated.
	unfilled int64
}

// preparer makes segment files ahead of time. A file is filled with zeros, so
// that a sync of the log later on has nothing but data to write: no size, no
// allocation. Log.mu guards it, but for the goroutine's channels.
type preparer struct {
	cutting  *prepared   // taken by begin, for commit
	asked    bool        // the goroutine was asked for one
	average  int         // bytes of the last writes
	marks    int         // in the present segment
	skipFill atomic.Bool // see request.skipFill
	requests chan request
	results  chan result
	quit     chan struct{}
	done     chan struct{}
}

// request describes a new segment file.
type request struct {
	path string
	size int64
	// skipFill is set while the writes are large or rare, or the log waits for the file. The rest
	// of the file is then only allocated. It reads as zeros, too. skipFill may be nil.
	skipFill *atomic.Bool
}

func (q request) needless() bool { return q.skipFill != nil && q.skipFill.Load() }

type result struct {
	made *prepared
	err  error
}

const (
	fillChunk = 1 << 20 // bytes between two syncs
	// fillWriteBytes is the size of one write of zeros. Linux caches a file in pieces as large as
	// its first writes. For each later sync, it adds a whole piece to write_bytes of the process.
	fillWriteBytes = 4 << 10
	// From largeWriteBytes on, to write the zeros costs more than the syncs gain.
	largeWriteBytes = 128 << 10
	// averageWrites is about the number of writes that decide whether they are large.
	averageWrites = 16
	// A member that gets few writes adds a mark every 20 s. So with more than quietMarks in half a
	// segment, it writes less than about 400 KB a second.
	quietMarks = 4
	// maxFillWithoutDisk bounds the filling on a file system without a disk,
	// where it gains nothing.
	maxFillWithoutDisk = 1 << 20
)

var errStopped = errors.New("stopped")

// makeSegment makes a file of zeros. A closed quit gives errStopped.
func makeSegment(fs vfs.FS, q request, quit <-chan struct{}) (*prepared, error) {
	f, err := fs.Create(q.path, vfs.Unspecified)
	if err != nil {
		return nil, err
	}
	unfilled, err := fillSegment(f, q, quit)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &prepared{file: f, path: q.path, size: q.size, unfilled: unfilled}, nil
}

// fillSegment gives a new file its size. It returns how many bytes at its end are not written.
func fillSegment(f vfs.File, q request, quit <-chan struct{}) (unfilled int64, err error) {
	size, allocated := q.size, false
	if f.Fd() == noDescriptor {
		size = min(size, maxFillWithoutDisk)
	} else {
		err = f.Preallocate(0, size)
		if err != nil && !unsupported(err) {
			return 0, fmt.Errorf("allocate: %w", err)
		}
		allocated = err == nil
	}
	cursor := diskqueue.NewCursor(f, func() diskqueue.Debt {
		if q.needless() {
			return 1 // the file system cannot allocate, so the zeros have to keep up with the log
		}
		return 0
	})
	step := int64(fillChunk)
	if cursor.Queued() {
		step = diskqueue.MinPiece
	}
	for at := int64(0); at < size; at += step {
		select {
		case <-quit:
			return 0, errStopped
		default:
		}
		if allocated && q.needless() {
			return size - at, writeZeros(f, max(0, size-fillWriteBytes), size) // it sets the size
		}
		end := min(at+step, size)
		if err := writeZeros(f, at, end); err != nil {
			return 0, err
		}
		if cursor.Queued() {
			err = cursor.WriteBack(end)
		} else {
			err = f.SyncData() // in small steps, so that syncs of the log need not wait for long
		}
		if err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// fillAhead puts zeros behind a write that has reached the unfilled part of its segment. The sync
// of that write has to commit the journal of the file system anyway, and the next ones need not.
// Without that, a short flood would leave each sync of a whole segment three times as slow.
func (l *Log) fillAhead() error {
	size := l.segments[len(l.segments)-1].size
	if l.off <= size-l.unfilled || l.off >= size || l.prep.large() {
		return nil
	}
	from := min(endOfPage(l.off), size) // the write has brought its last page into the cache
	end := min(from+2*largeWriteBytes, size)
	l.unfilled = size - end
	return vfs.Retry(l.wait, func() error { return writeZeros(l.file, from, end) })
}

func writeZeros(f vfs.File, from, to int64) error {
	step := int64(fillWriteBytes)
	if f.Fd() == noDescriptor {
		step = fillChunk
	}
	zeros := make([]byte, min(step, to-from))
	for at := from; at < to; at += step {
		if _, err := f.WriteAt(zeros[:min(step, to-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// start starts the goroutine that prepares segments.
func (p *preparer) start(l *Log) {
	if !l.opts.Background {
		return
	}
	p.requests, p.results = make(chan request, 1), make(chan result, 1)
	p.quit, p.done = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(p.done)
		for {
			select {
			case q := <-p.requests:
				made, err := prepare(l.fs, q, p.quit)
				p.results <- result{made, err}
			case <-p.quit:
				return
			}
		}
	}()
}

func prepare(fs vfs.FS, q request, quit <-chan struct{}) (*prepared, error) {
	if u, err := fs.GetDiskUsage(fs.PathDir(q.path)); err == nil && u.TotalBytes > 0 {
		q.size = min(q.size, int64(u.AvailBytes/4)) // the database needs the last space, too
	}
	made, err := makeSegment(fs, q, quit)
	if err != nil {
		_ = fs.Remove(q.path) // or the next Open does
		return nil, err
	}
	return made, nil
}

// want counts a write. It requests the next segment when half of the present one is used, or if
// that is short.
func (p *preparer) want(l *Log) {
	p.average += (len(l.enc.buf) - p.average) / averageWrites
	p.skipFill.Store(p.large() || p.quiet(l))
	if p.requests != nil && !p.asked && (l.off >= l.opts.SegmentSize/2 || l.short()) {
		p.asked = true
		p.requests <- p.next(l)
	}
}

// next expects the next segment to get writes like those of the present one.
func (p *preparer) next(l *Log) request {
	return request{l.tempPath(), l.opts.SegmentSize, &p.skipFill}
}

func (p *preparer) large() bool { return p.average >= largeWriteBytes }

// quiet reports whether the log would leave zeros unused for long. Each start has to read them, and
// fillAhead costs such a log little. The short segment ends too soon to show that the log is busy.
func (p *preparer) quiet(l *Log) bool { return p.marks > quietMarks || l.short() }

// tempPath is where the next segment is prepared.
func (l *Log) tempPath() string {
	next := l.segments[len(l.segments)-1].seq + 1
	return l.path(fmt.Sprintf("%d%s", next%2, tempSuffix))
}

// take returns the next segment. It waits if the segment is not ready.
func (p *preparer) take(l *Log) (*prepared, error) {
	var r result
	if p.asked {
		p.skipFill.Store(true)
		r = <-p.results
		p.asked = false
	} else {
		r.made, r.err = prepare(l.fs, p.next(l), nil)
	}
	if r.err != nil {
		// The disk may have too little space for a whole segment, but enough for a small one.
		r.err = vfs.Retry(l.wait, func() (err error) {
			r.made, err = prepare(l.fs, request{path: l.tempPath()}, nil)
			return err
		})
	}
	return r.made, r.err
}

// stop ends the goroutine and drops what was prepared.
func (p *preparer) stop(l *Log) {
	if p.requests == nil {
		return
	}
	close(p.quit)
	<-p.done
	select {
	case r := <-p.results:
		if r.err == nil {
			_ = r.made.file.Close()
			_ = l.fs.Remove(r.made.path) // Open would do it
		}
	default:
	}
}
