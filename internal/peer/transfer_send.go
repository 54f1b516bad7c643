package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// A transfer carries a snapshot from one cairn to another in pieces. Each piece is a request that
// the sender may repeat. So a broken connection costs one piece at most.

const (
	// A piece has pieceBytes to maxPieceBytes. A sender holds two: it fills one while it sends the
	// other.
	pieceBytes    = 4 << 20
	maxPieceBytes = 32 << 20
	// repeatAfter is the pause before a piece is sent again.
	repeatAfter = 100 * time.Millisecond
	// abortOffset is the offset of a piece that says that the sender gives up.
	abortOffset = math.MaxUint64
)

// resumeWithin returns how long each side of a transfer waits for the other: 2 minutes by default.
func (t *Transport) resumeWithin() time.Duration { return 24 * t.cfg.ReadTimeout }

type transferID [16]byte

// pieceHead stands before the bytes of a piece. A piece without bytes ends the file.
type pieceHead struct {
	ID     transferID
	Offset uint64
	Size   uint32
	Sum    uint32 // of the file, from its first byte to the end of this piece
}

func (h pieceHead) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, h) // all fields have a fixed size
	return b
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errStored ends a transfer well: the receiver needs nothing more.
var errStored = errors.New("peer: the snapshot is stored")

// beginTransfer sends a framed MsgSnap. The form is no stream if the peer does not know transfers.
func (p *peer) beginTransfer(
	ctx context.Context, message []byte,
) (id transferID, form snapshot.Form, _ error) {
	if !p.abilities().cairn {
		return id, form, nil
	}
	_, _ = rand.Read(id[:]) // never fails
	status, err := p.insist(ctx, pathTransfer, message, id[:])
	switch {
	case status == http.StatusNotFound:
		return id, form, nil
	case err != nil:
		p.abort(id)
		return id, form, err
	}
	form.Stream = true
	return id, form, nil
}

// transfer sends the database of a transfer that has begun.
func (p *peer) transfer(ctx context.Context, id transferID, database io.Reader) error {
	err := p.sendPieces(ctx, id, database)
	if errors.Is(err, errStored) {
		return nil
	}
	p.abort(id)
	return err
}

// sendPieces sends a file, and then repeats its end until the receiver has a result.
func (p *peer) sendPieces(ctx context.Context, id transferID, file io.Reader) error {
	var sending errgroup.Group
	var buffers [2]bytes.Buffer
	next := pieceHead{ID: id}
	for i, began := 0, time.Now(); ; i++ {
		b := &buffers[i%2]
		size := pieceSize(next.Offset, time.Since(began), p.status.get().RoundTrip)
		if b.Reset(); next.Size >= pieceBytes && size >= b.Cap() { // ReadFrom would double it
			*b = *bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		}
		n, err := b.ReadFrom(io.LimitReader(file, int64(size)))
		next.Offset += uint64(next.Size)
		next.Size, next.Sum = uint32(n), crc32.Update(next.Sum, castagnoli, b.Bytes())
		if err := errors.Join(sending.Wait(), err); err != nil {
			return err
		}
		head := next
		sending.Go(func() error { return p.sendPiece(ctx, head, b.Bytes()) })
	}
}

// pieceSize returns the size of the next piece. After each piece, the link is idle for a round
// trip. So a distant member gets larger pieces.
func pieceSize(sent uint64, took, roundTrip time.Duration) int {
	most := min(
		uint64(roundTrip/time.Millisecond)*pieceBytes/2,
		sent/16,                           // the database is much larger than the buffers
		sent/uint64(2*took/time.Second+1), // the link repeats a piece in half a second
	)
	size := pieceBytes
	for size < maxPieceBytes && uint64(2*size) <= most {
		size *= 2
	}
	return size
}

// abort tries once to end a transfer at the receiver. A receiver that waits for more pieces cannot
// be healed.
func (p *peer) abort(id transferID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), p.t.cfg.ReadTimeout/5)
	defer cancel()
	head := pieceHead{ID: id, Offset: abortOffset}
	_ = p.post(ctx, p.t.pieces, pathPiece, typeBytes, bytes.NewReader(head.encode()))
}

func (p *peer) sendPiece(ctx context.Context, head pieceHead, data []byte) error {
	status, err := p.insist(ctx, pathPiece, head.encode(), data)
	if status == http.StatusNoContent {
		return errStored
	}
	return err
}

// insist sends a request until the receiver takes or refuses it, or resumeWithin has passed.
func (p *peer) insist(
	ctx context.Context, path string, prefix, data []byte,
) (status int, _ error) {
	for began, first := time.Now(), true; ; first = false {
		body := &lentReader{parts: net.Buffers{prefix, data}}
		status, err := p.exchange(ctx, p.t.pieces, path, typeBytes, body)
		body.takeBack()
		broken := status == 0 || status == http.StatusRequestTimeout ||
			status >= http.StatusBadGateway
		switch {
		case path == pathTransfer && errno.IsConnectionRefused(err):
			return status, err // the member is down, and raft notices when it is back
		case !broken || ctx.Err() != nil || time.Since(began) > p.t.resumeWithin():
			return status, err
		case first:
			p.log.Warn("a snapshot was interrupted; trying to resume", "error", err.Error())
		}
		select {
		case <-time.After(repeatAfter):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// lentReader is the body of a request whose memory is used again. net/http may still read a body
// after the request has ended.
type lentReader struct {
	mu    sync.Mutex
	parts net.Buffers // what is not read yet
}

func (l *lentReader) Read(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.parts.Read(b)
}

// WriteTo lets net/http send the body in large writes, without a copy.
func (l *lentReader) WriteTo(w io.Writer) (sum int64, _ error) {
	for {
		n, more, err := l.writeSome(w)
		if sum += int64(n); err != nil || !more {
			return sum, err
		}
	}
}

// writeSome writes only a part of a piece, so that takeBack need not wait for all of it.
func (l *lentReader) writeSome(w io.Writer) (n int, more bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.parts) == 0 {
		return 0, false, nil
	}
	first := l.parts[0]
	n, err = w.Write(first[:min(len(first), snapshotBuffer)])
	if l.parts[0] = first[n:]; n == len(first) {
		l.parts = l.parts[1:]
	}
	return n, true, err
}

func (l *lentReader) takeBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parts = nil
}
