package peer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net/http"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

var (
	errAbandoned = errors.New("peer: the sender of the snapshot has not come back")
	errAborted   = errors.New("peer: the sender of the snapshot has given up")
	errReplaced  = errors.New("peer: another snapshot has replaced this one")
	errOutdated  = errors.New("peer: a snapshot of a later term is being received")
	errChecksum  = errors.New("peer: the pieces of the snapshot do not match their checksum")
)

// arrival is the receiving side of a transfer. It joins the pieces, so that Raft.ProcessSnapshot
// reads one file and does not notice broken connections.
type arrival struct {
	id     transferID
	term   uint64
	cancel context.CancelCauseFunc
	expiry *time.Timer   // cancels when the sender is silent
	within time.Duration // how long it may be silent
	done   chan struct{}
	err    error // the result; valid after done

	mu     sync.Mutex // one request writes at a time
	file   *io.PipeWriter
	size   uint64
	sum    uint32
	buffer []byte // each write to file wakes its reader, so the writes are large
}

// endArrival makes room for the snapshot of m. Otherwise a new leader would have to wait until the
// transfer of the old one expires. It returns the arrival that has ended, if there was one.
func (t *Transport) endArrival(ctx context.Context, m *raftpb.Message) (*arrival, error) {
	a := t.arrival.Load()
	if a == nil || a.ended() {
		return a, nil
	}
	if m.GetTerm() < a.term {
		return nil, errOutdated
	}
	a.cancel(errReplaced)
	select {
	case <-a.done:
		return a, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// beginArrival begins a transfer in the place of the last one. body holds its ID.
func (t *Transport) beginArrival(last *arrival, m *raftpb.Message, body io.Reader) error {
	a := &arrival{term: m.GetTerm(), within: t.resumeWithin(), done: make(chan struct{})}
	if _, err := io.ReadFull(body, a.id[:]); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(t.ctx)
	file, w := io.Pipe()
	a.cancel, a.file, a.buffer = cancel, w, make([]byte, snapshotBuffer)
	a.expiry = time.AfterFunc(a.within, func() { cancel(errAbandoned) })
	context.AfterFunc(ctx, func() { _ = w.CloseWithError(context.Cause(ctx)) })
	end := func(err error) error {
		a.err = err
		close(a.done)
		a.expiry.Stop()
		cancel(nil)
		return err
	}
	if !t.arrival.CompareAndSwap(last, a) {
		return end(errReplaced)
	}
	if !t.spawn(func() { _ = end(t.storeSnapshot(ctx, m, file)) }) {
		return end(errStopped)
	}
	return nil
}

func (t *Transport) servePiece(w http.ResponseWriter, r *http.Request) {
	if !allowed(w, r, http.MethodPost) || !t.checkCompatible(w, r) ||
		!acquire(w, t.serving.snapshots) {
		return
	}
	defer func() { <-t.serving.snapshots }()
	var head pieceHead
	if err := binary.Read(r.Body, binary.BigEndian, &head); err != nil {
		http.Error(w, err.Error(), http.StatusRequestTimeout)
		return
	}
	a := t.arrival.Load()
	if a == nil || a.id != head.ID {
		skipPiece(r.Body)
		http.Error(w, "unknown transfer", http.StatusNotFound)
		return
	}
	if head.Offset == abortOffset {
		a.cancel(errAborted)
		w.WriteHeader(http.StatusAccepted)
		return
	}
	a.expiry.Reset(a.within)
	err := a.add(head, r.Body)
	skipPiece(r.Body)
	if head.Size == 0 {
		select {
		case <-a.done:
		case <-r.Context().Done():
		case <-time.After(t.cfg.ReadTimeout / 5):
		}
	}
	switch {
	case a.ended():
		answerSnapshot(w, a.err)
	case err != nil:
		http.Error(w, err.Error(), http.StatusRequestTimeout)
	default:
		w.WriteHeader(http.StatusAccepted)
	}
}

// skipPiece reads the rest of a piece. An earlier answer could look like a broken connection.
func skipPiece(body io.Reader) { _, _ = io.CopyN(io.Discard, body, maxPieceBytes+1) }

// add appends those bytes of a piece that the file does not have yet.
func (a *arrival) add(head pieceHead, body io.Reader) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	end := head.Offset + uint64(head.Size)
	if end < a.size && head.Size > 0 {
		return nil // a request that its own repetition has overtaken
	}
	if head.Offset <= a.size && a.size < end {
		if _, err := io.CopyN(io.Discard, body, int64(a.size-head.Offset)); err != nil {
			return err
		}
		_, err := io.CopyBuffer(a, io.LimitReader(body, int64(end-a.size)), a.buffer)
		if err != nil || a.size < end {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
	}
	if a.size != end || a.sum != head.Sum {
		_ = a.file.CloseWithError(errChecksum)
		return errChecksum
	}
	if head.Size == 0 {
		return a.file.Close()
	}
	return nil
}

// Write appends to the file. The caller holds mu.
func (a *arrival) Write(b []byte) (int, error) {
	n, err := a.file.Write(b)
	a.expiry.Reset(a.within) // one piece may take longer on a slow link
	a.size += uint64(n)
	a.sum = crc32.Update(a.sum, castagnoli, b[:n])
	return n, err
}

func (a *arrival) ended() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}
