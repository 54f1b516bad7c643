package snapshot

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// A stream has the pairs of a database in blocks. Only cairn reads it. The sender needs no plan,
// and the receiver needs no file. docs/format/peer.md has the bytes.

const (
	streamMagic = "cairn pairs 1\n"
	blockHead   = 8         // the size of the pairs, and the checksum
	blockSize   = 256 << 10 // a block of this size gets no further pair
)

// streamSpaces are the spaces of the state, and the saved index. The receiver builds its index from
// the saved one, so it need not read all records again.
var streamSpaces = append(slices.Clone(engine.Spaces), engine.Index)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// nextSum returns the checksum of a block. It depends on all blocks before, so that a missing one
// is noticed.
func nextSum(sum uint32, s engine.Space, pairs []byte) uint32 {
	return crc32.Update(crc32.Update(sum, castagnoli, []byte{byte(s)}), castagnoli, pairs)
}

// WriteState writes all spaces of the state for another member: as a stream, or as a database file.
func WriteState(ctx context.Context, w io.Writer, v engine.View, stream bool) error {
	if stream {
		return writeStream(w, v)
	}
	image, err := Plan(ctx, v, Options{All: true})
	if err == nil {
		_, err = image.WriteTo(w)
	}
	return err
}

func writeStream(w io.Writer, v engine.View) error {
	_, err := io.WriteString(w, streamMagic)
	block, sum := make([]byte, blockHead), uint32(0)
	endBlock := func(s engine.Space) {
		sum = nextSum(sum, s, block[blockHead:])
		binary.BigEndian.PutUint32(block, uint32(len(block)-blockHead))
		binary.BigEndian.PutUint32(block[4:], sum)
		if err == nil {
			_, err = w.Write(block)
		}
		block = block[:blockHead]
	}
	for _, s := range streamSpaces {
		unread := v.Scan(s, nil, nil, func(key, value []byte) bool {
			if len(block) >= blockSize {
				endBlock(s)
			}
			block = protowire.AppendBytes(protowire.AppendBytes(block, key), value)
			return err == nil
		})
		if s == engine.Index {
			unread = nil // the receiver ignores a saved index that is not complete
		}
		if err = cmp.Or(err, unread); err != nil {
			return err
		}
		if len(block) > blockHead {
			endBlock(s)
		}
		endBlock(s) // an empty block ends the space
	}
	return err
}

// IsStream reports whether r begins with a stream.
func IsStream(r *bufio.Reader) (bool, error) {
	b, err := r.Peek(len(streamMagic))
	if err == io.EOF {
		err = nil
	}
	return string(b) == streamMagic, err
}

var errStream = errors.New("snapshot: the stream is damaged")

// LoadStream is like File.Load. It reads r to its end.
func LoadStream(ctx context.Context, r io.Reader, e engine.Engine) error {
	in := streamReader{r: r}
	if err := in.read(len(streamMagic)); err != nil || string(in.buf) != streamMagic {
		return cmp.Or(err, errStream)
	}
	for _, s := range streamSpaces {
		pairs := func(add func(key, value []byte) error) error { return in.each(ctx, s, add) }
		if err := copyPairs(e, s, pairs); err != nil {
			return err
		}
	}
	if _, err := io.ReadFull(r, make([]byte, 1)); err != io.EOF {
		return cmp.Or(err, errStream)
	}
	return e.Flush()
}

type streamReader struct {
	r   io.Reader
	buf []byte
	sum uint32
}

// read sets buf to the next n bytes. The memory grows only as these bytes come.
func (in *streamReader) read(n int) error {
	for in.buf = in.buf[:0]; len(in.buf) < n; {
		have, more := len(in.buf), min(n-len(in.buf), 2*blockSize)
		in.buf = slices.Grow(in.buf, more)[:have+more]
		if _, err := io.ReadFull(in.r, in.buf[have:]); err != nil {
			return fmt.Errorf("snapshot: the stream ends too early: %w", err)
		}
	}
	return nil
}

// block returns the pairs of the next block.
func (in *streamReader) block(s engine.Space) ([]byte, error) {
	if err := in.read(blockHead); err != nil {
		return nil, err
	}
	size, want := binary.BigEndian.Uint32(in.buf), binary.BigEndian.Uint32(in.buf[4:])
	if size > maxElement {
		return nil, errStream
	}
	if err := in.read(int(size)); err != nil {
		return nil, err
	}
	if in.sum = nextSum(in.sum, s, in.buf); in.sum != want {
		return nil, errStream
	}
	return in.buf, nil
}

// each calls add for the pairs of the next space.
func (in *streamReader) each(
	ctx context.Context, s engine.Space, add func(key, value []byte) error,
) error {
	for ctx.Err() == nil {
		b, err := in.block(s)
		if len(b) == 0 {
			return err
		}
		if err := eachPair(b, add); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func eachPair(b []byte, add func(key, value []byte) error) error {
	for len(b) > 0 {
		var pair [2][]byte
		for i := range pair {
			var n int
			if pair[i], n = protowire.ConsumeBytes(b); n < 0 {
				return errStream
			}
			b = b[n:]
		}
		if err := add(pair[0], pair[1]); err != nil {
			return err
		}
	}
	return nil
}
