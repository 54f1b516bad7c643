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

// Form says what the receiver of a database can read.
type Form struct {
	Stream bool // a stream of pairs, and no database file
}

// WriteState writes all spaces of the state for another member.
func WriteState(ctx context.Context, w io.Writer, v engine.View, form Form) error {
	if form.Stream {
		return writeStream(w, v)
	}
	image, err := Plan(ctx, v, Options{All: true})
	if err == nil {
		_, err = image.WriteTo(w)
	}
	return err
}

func writeStream(w io.Writer, v engine.View) (err error) {
	out := streamWriter{w: w, block: make([]byte, blockHead)}
	_, err = io.WriteString(w, streamMagic)
	for _, s := range streamSpaces {
		if err != nil {
			break
		}
		err = out.section(s, func() error {
			if s == engine.Index {
				_ = v.Scan(s, nil, nil, out.add) // the receiver can do without a saved index
				return nil
			}
			return v.Scan(s, nil, nil, out.add)
		})
	}
	return err
}

type streamWriter struct {
	w     io.Writer
	space engine.Space // of block
	block []byte
	sum   uint32
	err   error // the first one of w
}

// section writes the pairs for which fill calls add, and an empty block.
func (out *streamWriter) section(s engine.Space, fill func() error) error {
	out.space = s
	if err := fill(); err != nil {
		return err
	}
	if len(out.block) > blockHead {
		out.endBlock()
	}
	out.endBlock()
	return out.err
}

// add reports whether more pairs may follow.
func (out *streamWriter) add(key, value []byte) bool {
	if len(out.block) >= blockSize {
		out.endBlock()
	}
	out.block = protowire.AppendBytes(protowire.AppendBytes(out.block, key), value)
	return out.err == nil
}

func (out *streamWriter) endBlock() {
	b := out.block
	out.sum = nextSum(out.sum, out.space, b[blockHead:])
	binary.BigEndian.PutUint32(b, uint32(len(b)-blockHead))
	binary.BigEndian.PutUint32(b[4:], out.sum)
	if out.err == nil {
		_, out.err = out.w.Write(b)
	}
	out.block = b[:blockHead]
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

// ErrInterrupted means that a stream was good as far as it came.
var ErrInterrupted = errors.New("snapshot: the stream ends too early")

// interruption returns ErrInterrupted with its cause, or nil without a cause.
func interruption(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrInterrupted, cause)
}

// LoadStream is like File.Load. It reads r to its end. e must be empty.
func LoadStream(ctx context.Context, r io.Reader, e engine.Engine) error {
	in := streamReader{ctx: ctx, r: r}
	return in.load(e)
}

type streamReader struct {
	ctx   context.Context
	r     io.Reader
	buf   []byte
	pairs []byte // the rest of the block in buf
	sum   uint32
	key   []byte // of the last pair; it is in buf
	value []byte
	err   error // why next has failed
}

func (in *streamReader) load(e engine.Engine) error {
	err := in.read(len(streamMagic))
	if err == nil && string(in.buf) != streamMagic {
		err = errStream
	}
	for _, s := range streamSpaces {
		if err == nil {
			err = copyPairs(e, s, func(add func(key, value []byte) error) (err error) {
				for err == nil && in.next(s) {
					err = add(in.key, in.value)
				}
				return cmp.Or(err, in.err)
			})
		}
	}
	if err != nil {
		return err
	}
	if _, err := io.ReadFull(in.r, make([]byte, 1)); err != io.EOF {
		return cmp.Or(interruption(err), errStream)
	}
	return e.Flush()
}

// read sets buf to the next n bytes. The memory grows only as these bytes come.
func (in *streamReader) read(n int) error {
	err := in.ctx.Err()
	for in.buf = in.buf[:0]; len(in.buf) < n && err == nil; {
		have, more := len(in.buf), min(n-len(in.buf), 2*blockSize)
		in.buf = slices.Grow(in.buf, more)[:have+more]
		_, err = io.ReadFull(in.r, in.buf[have:])
	}
	return interruption(err)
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

// next sets key and value. It returns false at the end of a section, and after an error.
func (in *streamReader) next(s engine.Space) bool {
	if len(in.pairs) == 0 {
		if in.pairs, in.err = in.block(s); len(in.pairs) == 0 {
			return false
		}
	}
	in.key = in.field()
	in.value = in.field()
	return in.err == nil
}

func (in *streamReader) field() []byte {
	b, n := protowire.ConsumeBytes(in.pairs)
	if n < 0 {
		in.err = errStream
		return nil
	}
	in.pairs = in.pairs[n:]
	return b
}
