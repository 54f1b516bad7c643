package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func (t *Transport) serveMessage(w http.ResponseWriter, r *http.Request) {
	if !allowed(w, r, http.MethodPost) || !t.checkCompatible(w, r) ||
		!acquire(w, t.serving.pipeline) {
		return
	}
	defer func() { <-t.serving.pipeline }()
	t.noteSender(r)
	b, err := readBody(r, t.largest(), &t.serving.memoryLimit)
	if err != nil {
		t.unread(w, err, "error reading raft message")
		return
	}
	defer t.serving.memoryLimit.give(cap(b))
	m, err := parseMessage(b, true)
	if err != nil {
		t.problems.Warn("failed to unmarshal Raft message", "error", err.Error())
		http.Error(w, "error unmarshalling raft message", http.StatusBadRequest)
		return
	}
	if p := t.peer(cluster.ID(m.GetFrom())); p != nil {
		p.peerMetrics.received(len(b))
	}
	if !travels(m) {
		http.Error(w, "wrong raft message type", http.StatusBadRequest)
		return
	}
	if !t.checkReceiver(w, m) {
		return
	}
	if isAppend(m) {
		t.received.add(1, len(b), time.Now())
	}
	if err := t.cfg.Raft.Process(r.Context(), m); err != nil {
		t.problems.Warn("failed to process Raft message", "error", err.Error())
		http.Error(w, "error processing raft message", http.StatusInternalServerError)
		return
	}
	// only now, because the sender of a snapshot waits for this status
	w.WriteHeader(http.StatusNoContent)
}

// readBody reads a body. It allocates memory as the bytes arrive. The caller must release it.
func readBody(r *http.Request, limit int64, mem *memoryLimit) ([]byte, error) {
	if r.ContentLength > limit {
		return nil, errTooLarge
	}
	if r.ContentLength >= 0 {
		return mem.read(r.Body, int(r.ContentLength))
	}
	b, err := mem.readUpTo(r.Body, int(limit)+1)
	if err == nil && int64(len(b)) > limit {
		mem.give(cap(b))
		return nil, errTooLarge
	}
	return b, err
}

// unread writes the response for a message whose body could not be read.
func (t *Transport) unread(w http.ResponseWriter, err error, text string) {
	t.problems.Warn("failed to read Raft message", "error", err.Error())
	if errors.Is(err, errFull) {
		http.Error(w, "too many requests", http.StatusServiceUnavailable)
		return
	}
	http.Error(w, text, http.StatusBadRequest)
}

func (t *Transport) serveSnapshot(w http.ResponseWriter, r *http.Request) {
	if !allowed(w, r, http.MethodPost) || !t.checkCompatible(w, r) ||
		!acquire(w, t.serving.snapshots) {
		return
	}
	defer func() { <-t.serving.snapshots }()
	t.noteSender(r)
	f := &frameReader{r: bufio.NewReaderSize(r.Body, readBuffer), mem: &t.serving.memoryLimit}
	m, n, err := f.message(maxSnapshotHead)
	if n-8 > peekable { // the memory was reserved even if the message is not valid
		defer t.serving.memoryLimit.give(n - 8)
	}
	if err != nil {
		t.unread(w, err, fmt.Sprintf("failed to decode raft message (%v)", err))
		return
	}
	if m.GetType() != raftpb.MsgSnap || m.Snapshot == nil {
		t.problems.Warn("unexpected Raft message type", "message-type", m.GetType().String())
		http.Error(w, "wrong raft message type", http.StatusBadRequest)
		return
	}
	if !t.checkReceiver(w, m) {
		return
	}
	if p := t.peer(cluster.ID(m.GetFrom())); p != nil {
		p.peerMetrics.received(n)
	}
	switch last, err := t.endArrival(r.Context(), m); {
	case err != nil:
		answerSnapshot(w, err)
	case r.URL.Path == pathTransfer:
		answerSnapshot(w, t.beginArrival(last, m, f.r))
	default:
		answerSnapshot(w, t.storeSnapshot(r.Context(), m, f.r))
	}
}

func answerSnapshot(w http.ResponseWriter, err error) {
	if err != nil {
		http.Error(w, fmt.Sprintf("failed to process raft message (%v)", err),
			http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// storeSnapshot hands a snapshot to the member, and logs and counts it.
func (t *Transport) storeSnapshot(ctx context.Context, m *raftpb.Message, file io.Reader) error {
	from := &peerMetrics{all: t.cfg.Metrics, remote: "unknown"}
	var counted *transfers
	if p := t.peer(cluster.ID(m.GetFrom())); p != nil {
		from = &p.peerMetrics
	}
	if t.cfg.Metrics != nil {
		counted = &t.cfg.Metrics.receive
	}
	log := t.log.With("remote-snapshot-sender-id", cluster.ID(m.GetFrom()).String(),
		"incoming-snapshot-index", m.GetSnapshot().GetMetadata().GetIndex())
	log.Info("receiving database snapshot", "incoming-snapshot-message-size-bytes", proto.Size(m))
	began := time.Now()
	done := from.transferBegun(counted)
	image := &countingReader{r: file}
	err := t.cfg.Raft.ProcessSnapshot(ctx, m, image)
	took := time.Since(began)
	done(took.Seconds(), err)
	if p := t.peer(cluster.ID(m.GetFrom())); p != nil {
		p.peerMetrics.received(int(image.n))
	}
	if err != nil {
		log.Warn("failed to save an incoming database snapshot", "error", err.Error())
		return err
	}
	log.Info("received and saved database snapshot", "incoming-snapshot-size-bytes", image.n,
		"download-took", took.String())
	return nil
}

// timedBody is a request body that fails if no byte arrives for the length of the timeout.
type timedBody struct {
	r       io.ReadCloser
	way     *http.ResponseController
	timeout time.Duration
	ctx     context.Context
	set     time.Time
}

func (b *timedBody) Read(p []byte) (int, error) {
	if now := time.Now(); now.Sub(b.set) > b.timeout/5 {
		b.set = now
		_ = b.way.SetReadDeadline(now.Add(b.timeout)) // some servers do not support deadlines
		if b.ctx.Err() != nil {
			b.interrupt() // the context may have ended before the deadline was set
		}
	}
	n, err := b.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) && b.ctx.Err() != nil {
		err = b.ctx.Err()
	}
	return n, err
}

func (b *timedBody) Close() error { return b.r.Close() }

func (b *timedBody) interrupt() { _ = b.way.SetReadDeadline(time.Unix(1, 0)) }

// countingReader counts the bytes that are read.
type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.n += int64(n)
	return n, err
}
