package mem

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const (
	contentFile = "content"
	maxContent  = 1 << 30 // bytes of contentFile
	sumSize     = 4       // bytes of the checksum before the pairs
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// stored is the place of an engine that Open has opened. Each flush replaces one file by the whole
// content, so it suits small databases only.
type stored struct {
	fs  vfs.FS
	dir string
}

// Open opens the engine in a directory, and makes an empty one if there is none. What was not
// flushed is not there.
func Open(fs vfs.FS, dir string) (*Engine, error) {
	if err := fs.MkdirAll(dir, vfs.DirMode); err != nil {
		return nil, err
	}
	if err := vfs.SyncDir(fs, fs.PathDir(dir)); err != nil {
		return nil, err
	}
	e := New()
	e.stored = &stored{fs, dir}
	data, err := vfs.ReadFile(fs, fs.PathJoin(dir, contentFile), maxContent)
	if vfs.IsNotExist(err) {
		return e, nil
	}
	if err != nil {
		return nil, err
	}
	if err := e.load(data); err != nil {
		return nil, fmt.Errorf("mem: %s: %w", dir, err)
	}
	return e, nil
}

// load fills an empty engine with what a flush has written.
func (e *Engine) load(data []byte) error {
	if len(data) < sumSize ||
		binary.BigEndian.Uint32(data) != crc32.Checksum(data[sumSize:], castagnoli) {
		return ErrDamaged
	}
	for data = data[sumSize:]; len(data) > 0; {
		var key, value []byte
		key, data = cut(data)
		value, data = cut(data)
		e.now.Load(string(key), value)
		e.bytes += int64(len(key) + len(value))
	}
	e.durable = e.now.Copy()
	return nil
}

// cut takes a string that begins with its length off data.
func cut(data []byte) (s, rest []byte) {
	size, n := binary.Uvarint(data)
	end := n + int(size)
	return data[n:end:end], data[end:]
}

// write makes a state durable. After a crash the old one is there or the new one.
func (s *stored) write(at *state, size int64) error {
	data := make([]byte, sumSize, sumSize+size+size/4)
	at.Scan(func(k string, v []byte) bool {
		data = append(binary.AppendUvarint(data, uint64(len(k))), k...)
		data = append(binary.AppendUvarint(data, uint64(len(v))), v...)
		return true
	})
	binary.BigEndian.PutUint32(data, crc32.Checksum(data[sumSize:], castagnoli))
	return vfs.ReplaceFile(s.fs, s.fs.PathJoin(s.dir, contentFile), data)
}

// FlushPart makes only the first n commits after the last Flush durable, as an engine on disk may
// do of its own accord. Only an engine that Open has opened can do that. After Close it does
// nothing.
func (e *Engine) FlushPart(n int) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n = min(n, len(e.commits)); n == 0 || e.closed {
		return nil
	}
	if err := e.stored.write(e.commits[n-1], e.bytes); err != nil {
		return err
	}
	e.durable = e.commits[n-1]
	e.commits = append(e.commits[:0], e.commits[n:]...)
	return nil
}
