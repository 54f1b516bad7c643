package wal

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Recovered is what a log held when it was opened.
type Recovered struct {
	Metadata  Metadata
	HardState *raftpb.HardState // empty if there was none
	// Start is the newest mark at or below the commit index.
	Start Mark
	// Entries follow Start.Index without a gap.
	Entries []*raftpb.Entry
	// Repaired is set when a torn write was cut off.
	Repaired *Repair
	// Stale has the paths of the stale segments. Open releases them.
	Stale []string
}

// Repair describes a torn write that Open cut off.
type Repair struct {
	File   string // the segment
	Offset int64  // its new end, in bytes
	Copy   string // the segment as it was
	Reason string
}

// Beginning is what a new log begins with. All fields may be empty.
type Beginning struct {
	Mark    Mark
	Entries []*raftpb.Entry   // they follow Mark.Index
	State   *raftpb.HardState // nil for none
	// Short makes a small first segment, for a caller that cannot wait for a whole one. The log
	// then prepares the second segment from its first write on. The first one names its size.
	Short bool
}

// Create makes an empty log in dir, of which the parent must exist. After a
// crash the log is there as a whole or not at all.
func Create(fs vfs.FS, dir string, meta Metadata, o Options) (*Log, error) {
	return CreateFrom(fs, dir, meta, Beginning{}, o)
}

// CreateFrom is Create for a log that begins with a state and entries. They
// are there as soon as the log is.
func CreateFrom(fs vfs.FS, dir string, meta Metadata, first Beginning, o Options) (*Log, error) {
	o = o.withDefaults(fs, dir)
	if found, err := Exists(fs, dir); err != nil {
		return nil, err
	} else if found {
		return nil, fmt.Errorf("%w: %s", ErrExists, dir)
	}
	if err := checkEntries(first.Entries, first.Mark.Index); err != nil {
		return nil, err
	}
	tmp := strings.TrimRight(dir, "/") + tempSuffix
	if _, err := fs.Stat(dir); err == nil {
		if err := checkUnused(fs, dir); err != nil {
			return nil, fmt.Errorf("wal: create %s: %w", dir, err)
		}
		tmp = fs.PathJoin(dir, UnfinishedDir)
	} else if !vfs.IsAbsent(err) {
		return nil, fmt.Errorf("wal: create %s: %w", dir, err)
	}
	if err := create(fs, dir, tmp, meta, first, o); err != nil {
		return nil, fmt.Errorf("wal: create %s: %w", dir, errors.Join(err, fs.RemoveAll(tmp)))
	}
	l, _, err := Open(fs, dir, o)
	return l, err
}

// UnfinishedDir is where the first segment is written in a directory that exists. That directory is
// never replaced: it may be a link or a mount point, or have a read-only parent.
const UnfinishedDir = "unfinished"

// checkUnused returns an error unless dir is as empty as the root of a new file system.
func checkUnused(fs vfs.FS, dir string) error {
	if fi, err := fs.Stat(dir); err == nil && !fi.IsDir() {
		return errors.New("not a directory")
	}
	names, err := fs.List(dir)
	for _, n := range names {
		if n != UnfinishedDir && n != "lost+found" {
			return fmt.Errorf("the directory is not empty, it has %s: move that away, or name a "+
				"directory below it", n)
		}
	}
	return err
}

func create(
	fs vfs.FS, dir, tmp string, meta Metadata, first Beginning, o Options,
) error {
	if err := fs.RemoveAll(tmp); err != nil {
		return err
	}
	if err := fs.MkdirAll(tmp, vfs.DirMode); err != nil {
		return err
	}
	conf, err := first.Mark.conf()
	if err != nil {
		return err
	}
	size := o.SegmentSize
	if first.Short {
		size = min(size, shortSegment)
	}
	path := fs.PathJoin(tmp, segmentName(0, 0))
	var skipFill atomic.Bool
	skipFill.Store(true) // most logs are quiet, and each start would have to read the zeros
	made, err := makeSegment(fs, request{path, size, &skipFill}, nil)
	if err != nil {
		return err
	}
	f := made.file
	var enc encoder
	enc.head(f, o.NoteSize || first.Short)
	enc.metadata(meta)
	enc.mark(Mark{}, nil)
	if first.Mark.Index > 0 {
		enc.mark(first.Mark, conf)
	}
	for _, e := range first.Entries {
		enc.entry(e)
	}
	if first.State != nil {
		enc.state(first.State)
	}
	_, err = f.WriteAt(enc.buf, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := vfs.SyncDir(fs, tmp); err != nil {
		return err
	}
	if tmp == fs.PathJoin(dir, UnfinishedDir) {
		// The rename would replace the segment of a process that has been faster.
		if err := checkUnused(fs, dir); err != nil {
			return err
		}
		name := segmentName(0, 0)
		if err := fs.Rename(fs.PathJoin(tmp, name), fs.PathJoin(dir, name)); err != nil {
			return err
		}
		return errors.Join(vfs.SyncDir(fs, dir), fs.Remove(tmp))
	}
	if err := fs.Rename(tmp, dir); err != nil {
		return err
	}
	return vfs.SyncDir(fs, fs.PathDir(dir))
}

// Open opens the log in dir for appending and returns what it held. A torn
// write at its end is cut off, after a copy was made; other damage gives a
// *CorruptError. A log that another process has open gives ErrLocked.
func Open(fs vfs.FS, dir string, o Options) (*Log, *Recovered, error) {
	o = o.withDefaults(fs, dir)
	if found, err := Exists(fs, dir); err != nil {
		return nil, nil, err
	} else if !found {
		return nil, nil, fmt.Errorf("%w: %s", ErrNotFound, dir)
	}
	lock, err := fs.Lock(fs.PathJoin(dir, lockName))
	if err != nil {
		return nil, nil, LockError(dir, err)
	}
	l := &Log{fs: fs, dir: dir, opts: o, lock: lock, mu: slowlock.New(),
		indexing: make(chan struct{}, 1)}
	rec, err := l.open()
	if err != nil {
		if l.file != nil {
			err = errors.Join(err, l.file.Close())
		}
		return nil, nil, errors.Join(err, lock.Close())
	}
	return l, rec, nil
}

func (l *Log) open() (*Recovered, error) {
	segs, stale, s, err := surveyDir(l.fs, l.dir, l.opts)
	if err != nil {
		return nil, err
	}
	var repaired *Repair
	if s.torn != nil {
		if repaired, err = repair(l.fs, s); err != nil {
			return nil, err
		}
		if segs, stale, s, err = surveyDir(l.fs, l.dir, l.opts); err != nil {
			return nil, err
		}
		if s.torn != nil {
			return nil, s.torn
		}
	}
	rec, err := load(l.fs, l.dir, segs, s)
	if err != nil {
		return nil, err
	}
	rec.Repaired = repaired
	l.meta = s.meta
	l.state = s.state
	l.marks = s.marks
	l.segments = segs
	l.places = s.places
	// The log has no places in these, so Prune deletes them, unless KeepOld is called.
	if l.old, err = listFiles(l.fs, l.dir, oldSuffix); err != nil {
		return nil, err
	}
	l.off = s.end.off
	l.enc.crc = s.end.crc
	l.last = rec.Start.Index + uint64(len(rec.Entries))
	if err := l.openTail(s.end.noted, s.synced); err != nil {
		return nil, err
	}
	l.unfilled, l.prep.marks = l.findUnfilled(), s.lastMarks
	if err := l.completeCut(s.end); err != nil {
		return nil, err
	}
	rec.Stale = pathsOf(l.fs, l.dir, stale)
	for _, seg := range stale { // openTail has made the mark and its commit index durable
		if err := l.makeOld(seg); err != nil {
			return nil, fmt.Errorf("wal: release: %w", err)
		}
	}
	l.prep.start(l)
	return rec, nil
}

// openTail opens the last segment for writing and makes sure that what was read
// is durable: a process that ended before it had synced has left bytes that a
// power loss would take.
func (l *Log) openTail(noted int64, synced syncedEnd) error {
	path := l.path(l.segments[len(l.segments)-1].name)
	fail := func(err error) error { return fmt.Errorf("wal: open %s: %w", path, err) }
	var err error
	if l.file, err = l.fs.OpenReadWrite(path, vfs.Unspecified); err != nil {
		return fail(err)
	}
	if l.file, err = lockFile(l.file); err != nil {
		return LockError(path, err)
	}
	if err := l.restoreSize(noted); err != nil {
		return fail(err)
	}
	if err := l.renewTail(path, synced); err != nil {
		return fail(err)
	}
	if err := l.file.Sync(); err != nil {
		return fail(err)
	}
	if err := vfs.SyncDir(l.fs, l.dir); err != nil {
		return fail(err)
	}
	return removeTemp(l.fs, l.dir)
}

// LockError describes why a log cannot be locked. It wraps ErrLocked only if the lock is held.
func LockError(path string, err error) error {
	if vfs.IsLocked(err) {
		return fmt.Errorf("%w: %s (%v)", ErrLocked, path, err)
	}
	return fmt.Errorf("wal: cannot lock %s: %w", path, err)
}

// RemoveLock deletes the lock file of a closed log. The next Open makes a new one.
func RemoveLock(fs vfs.FS, dir string) error { return fs.Remove(fs.PathJoin(dir, lockName)) }

// removeTemp deletes segments that were prepared and never used.
func removeTemp(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			if err := fs.Remove(fs.PathJoin(dir, name)); err != nil && !vfs.IsNotExist(err) {
				return fmt.Errorf("wal: %w", err)
			}
		}
	}
	return nil
}
