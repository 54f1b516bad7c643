package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

const (
	partBytes = 16 << 20
	// partAttempts lets the upload of a large base outlast a short outage.
	partAttempts = 5
)

// Base is a snapshot at which a replay can begin. This is the content of its object "done".
type Base struct {
	Format int    `json:"format"`
	Name   string `json:"name"` // of its folder, with the timeline
	Moment Moment `json:"moment"`
	Settings
	Size  int64    `json:"size"`  // of the snapshot
	Parts []uint32 `json:"parts"` // the CRC-32 of each
	// Log is the number of the log object at which a replay begins, and LogBytes is its Bytes.
	Log      uint64 `json:"log"`
	LogBytes int64  `json:"logBytes"`

	// OldKey is set if the first key of the reader does not open the base.
	OldKey bool `json:"-"`
}

func (a *Archive) readBase(ctx context.Context, name string) (*Base, error) {
	sealed, err := a.get(ctx, doneName(name))
	if err != nil {
		return nil, err
	}
	b := &Base{OldKey: a.Keys.needsOlder(sealed)}
	plain, err := a.Keys.open(sealed)
	if err == nil {
		_, err = decodeLine(plain, b)
	}
	if err == nil && b.Name != name {
		err = damaged("it is a copy of %s", doneName(b.Name))
	}
	if err != nil {
		return nil, a.fault(doneName(name), err)
	}
	return b, nil
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// uploadParts stores the database file that fill writes, with its SHA-256 as etcd wants it.
func (a *Archive) uploadParts(ctx context.Context, b *Base, fill func(io.Writer) error) error {
	var part []byte
	flush := func(n int) error {
		err := a.createOwn(ctx, partName(b.Name, len(b.Parts)), part[:n])
		b.Parts = append(b.Parts, crc32.ChecksumIEEE(part[:n]))
		part = append(make([]byte, 0, cap(part)), part[n:]...)
		return err
	}
	parts := writerFunc(func(p []byte) (_ int, err error) {
		for part = append(part, p...); len(part) > partBytes && err == nil; {
			err = flush(partBytes)
		}
		return len(p), err
	})
	err := a.Keys.seal(parts, func(w io.Writer) error {
		sum := sha256.New()
		w = io.MultiWriter(w, sum, writerFunc(func(p []byte) (int, error) {
			b.Size += int64(len(p))
			return len(p), ctx.Err()
		}))
		if err := fill(w); err != nil {
			return err
		}
		_, err := w.Write(sum.Sum(nil))
		return err
	})
	if err != nil {
		return err
	}
	return flush(len(part))
}

// finishBase shows a base to readers.
func (a *Archive) finishBase(ctx context.Context, b *Base) error {
	var sealed bytes.Buffer
	err := a.Keys.seal(&sealed, func(w io.Writer) error { return json.NewEncoder(w).Encode(b) })
	if err != nil {
		return err
	}
	return a.createOwn(ctx, doneName(b.Name), sealed.Bytes())
}

// createOwn creates an object whose name nobody else uses. If it exists, an answer was lost.
func (a *Archive) createOwn(ctx context.Context, name string, data []byte) error {
	for attempt := 1; ; attempt++ {
		err := a.Store.Create(ctx, name, data)
		if err == nil || errors.Is(err, objects.ErrExists) {
			return nil
		}
		if attempt == partAttempts || clock.Sleep(ctx, time.Duration(attempt)*time.Second) != nil {
			return err
		}
	}
}

// download writes the snapshot of a base to a file.
func (a *Archive) download(ctx context.Context, b *Base, path string, tell Progress) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	parts := a.prefetch(ctx, aheadParts, func(yield func(string, int64) bool) {
		for n := range b.Parts {
			if !yield(partName(b.Name, n), partBytes) {
				return
			}
		}
	})
	defer parts.close()
	in, written := &partReader{archive: a, parts: parts, sums: b.Parts}, int64(0)
	err = a.Keys.unseal(writerFunc(func(p []byte) (int, error) {
		written += int64(len(p))
		tell("download", written, b.Size)
		return file.Write(p)
	}), in, b.Size)
	if in.err != nil { // the decoders may have reworded it
		err = in.err
	}
	return errors.Join(err, file.Close())
}

// downloadDurably is download for a file that must outlast a crash.
func (a *Archive) downloadDurably(ctx context.Context, b *Base, path string, tell Progress) error {
	if err := a.download(ctx, b, path, tell); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// partReader checks and joins the parts of a base.
type partReader struct {
	archive *Archive
	parts   *prefetcher
	sums    []uint32 // of the parts that are left
	rest    []byte
	err     error
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		if len(r.sums) == 0 {
			return 0, io.EOF
		}
		var name string
		name, r.rest, r.err = r.parts.next()
		if r.err == nil && crc32.ChecksumIEEE(r.rest) != r.sums[0] {
			r.err = r.archive.fault(name, damaged("its checksum is wrong"))
		}
		r.sums = r.sums[1:]
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
