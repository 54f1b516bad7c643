package wal

import (
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// prepared is a segment file that is not part of the log yet.
type prepared struct {
	file  vfs.File
	path  string
	size  int64
	index uint64 // it will have in its name
}

// preparer makes segment files ahead of time. A file is filled with zeros, so
// that a sync of the log later on has nothing but data to write: no size, no
// allocation. Log.mu guards it, but for the goroutine's channels.
type preparer struct {
	cutting  *prepared // taken by begin, for commit
	asked    bool      // the goroutine was asked for one
	writes   int       // to the present segment
	bytes    int       // of these writes
	requests chan request
	results  chan result
	quit     chan struct{}
	done     chan struct{}
}

// request describes a new segment file.
type request struct {
	path string
	size int64
	// unfilled only allocates the file. It reads as zeros, too.
	unfilled bool
}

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
	// maxFillWithoutDisk bounds the filling on a file system without a disk,
	// where it gains nothing.
	maxFillWithoutDisk = 1 << 20
)

var errStopped = errors.New("stopped")

// makeSegment makes a file of zeros. A closed quit gives errStopped.
func makeSegment(fs vfs.FS, q request, quit <-chan struct{}) (f vfs.File, err error) {
	if f, err = fs.Create(q.path, vfs.Unspecified); err != nil {
		return nil, err
	}
	from, size := int64(0), q.size
	if f.Fd() == noDescriptor {
		size = min(size, maxFillWithoutDisk)
	} else if err := f.Preallocate(0, size); err != nil && !unsupported(err) {
		return nil, errors.Join(fmt.Errorf("allocate: %w", err), f.Close())
	} else if err == nil && q.unfilled {
		from = max(0, size-fillWriteBytes) // this write sets the size
	}
	for at := from; at < size; at += fillChunk {
		select {
		case <-quit:
			return nil, errors.Join(errStopped, f.Close())
		default:
		}
		if err := writeZeros(f, at, min(at+fillChunk, size)); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		// In small steps, so that syncs of the log need not wait for long.
		if err := f.SyncData(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	if err := f.Sync(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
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
	f, err := makeSegment(fs, q, quit)
	if err != nil {
		_ = fs.Remove(q.path) // or the next Open does
		return nil, err
	}
	return &prepared{file: f, path: q.path, size: q.size}, nil
}

// want counts a write. It requests the next segment when half of the present one is used, or if
// that is short.
func (p *preparer) want(l *Log) {
	p.writes++
	p.bytes += len(l.enc.buf)
	if p.requests != nil && !p.asked && (l.off >= l.opts.SegmentSize/2 || l.short()) {
		p.asked = true
		p.requests <- p.next(l)
	}
}

// next expects the next segment to get writes like those of the present one.
func (p *preparer) next(l *Log) request {
	return request{l.tempPath(), l.opts.SegmentSize, p.bytes/max(1, p.writes) >= largeWriteBytes}
}

// tempPath is where the next segment is prepared.
func (l *Log) tempPath() string {
	next := l.segments[len(l.segments)-1].seq + 1
	return l.path(fmt.Sprintf("%d%s", next%2, tempSuffix))
}

// take returns the next segment. It waits if the segment is not ready.
func (p *preparer) take(l *Log) (*prepared, error) {
	var r result
	if p.asked {
		r = <-p.results
		p.asked = false
	} else {
		r.made, r.err = prepare(l.fs, p.next(l), nil)
	}
	p.writes, p.bytes = 0, 0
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
