package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	// The receiver of a snapshot makes a database of it before it answers. After the last byte it
	// has storeTimeout for that, and a second for each storeRate bytes.
	storeTimeout = 5 * time.Minute
	storeRate    = 4 << 20
	typeBytes    = "application/octet-stream"
	// snapshotBuffer is the size of the buffer that a snapshot is written through.
	snapshotBuffer = 256 << 10
)

var (
	errTooManySnapshots = errors.New("peer: too many snapshots are being sent")
	errNotStored        = errors.New("peer: the receiver has not stored the snapshot in time")
	errNoPeer           = errors.New("peer: no such peer")
)

// failing is a writer that always fails.
type failing struct{ err error }

func (f failing) Write([]byte) (int, error) { return 0, f.err }

// SendSnapshot sends a MsgSnap, followed by the database file that image writes. It does this in
// the background and then calls Raft.SnapshotSent. It fails at once if the peer is unknown, if
// another snapshot is being sent to it, or if maxSnapshots transfers are running. image is called
// exactly once in every case, so that it can release its resources. It must return when its writer
// fails. size is for the log; 0 means unknown.
func (t *Transport) SendSnapshot(m *raftpb.Message, image func(w io.Writer) error, size int64) {
	to := cluster.ID(m.GetTo())
	p := t.peer(to)
	refuse := func(err error) {
		if f := func() { _ = image(failing{err}) }; !t.spawn(f) {
			f()
		}
		t.cfg.Raft.SnapshotSent(to, err)
	}
	if p == nil || p.cut.Load() {
		refuse(errNoPeer)
		return
	}
	if !p.image.CompareAndSwap(false, true) {
		refuse(errTooManySnapshots)
		return
	}
	select {
	case t.sending <- struct{}{}:
	default:
		p.image.Store(false)
		refuse(errTooManySnapshots)
		return
	}
	end := func() {
		<-t.sending
		p.image.Store(false)
	}
	if !t.spawn(func() {
		err := p.sendSnapshot(m, image, size)
		end()
		t.cfg.Raft.SnapshotSent(to, err)
	}) {
		end()
		refuse(errStopped)
	}
}

func (p *peer) sendSnapshot(m *raftpb.Message, image func(w io.Writer) error, size int64) error {
	began := time.Now()
	var counted *transfers
	if p.peerMetrics.all != nil {
		counted = &p.peerMetrics.all.send
	}
	done := counted.begun(p.id.String())
	log := p.log.With("snapshot-index", m.GetSnapshot().GetMetadata().GetIndex(), "bytes", size)
	log.Info("sending database snapshot")
	n, err := p.postSnapshot(m, image)
	done(time.Since(began).Seconds(), err)
	p.peerMetrics.sent(int(n))
	if err == nil {
		p.activated()
		log.Info("sent database snapshot", "took", time.Since(began).String())
		return nil
	}
	log.Warn("failed to send database snapshot", "error", err.Error())
	p.failed("post", "sendMsgSnap", err)
	p.peerMetrics.notSent(1)
	return err
}

func (p *peer) postSnapshot(m *raftpb.Message, image func(w io.Writer) error) (int64, error) {
	head, err := proto.Marshal(m)
	if err != nil {
		_ = image(failing{err})
		return 0, err
	}
	head = append(binary.BigEndian.AppendUint64(nil, uint64(len(head))), head...)
	ctx, cancel := context.WithCancelCause(p.ctx)
	defer cancel(nil)
	var overdue *time.Timer
	pr, pw := io.Pipe()
	written := &counter{w: pw, n: int64(len(head))}
	failed := make(chan error, 1)
	go func() {
		w := bufio.NewWriterSize(written, snapshotBuffer)
		err := image(w)
		if err == nil {
			err = w.Flush()
		}
		// After an error, the body must not end regularly: the peer would take the file for
		// complete.
		_ = pw.CloseWithError(err)
		overdue = time.AfterFunc(storeTimeout+time.Duration(written.n/storeRate)*time.Second,
			func() { cancel(errNotStored) })
		failed <- err
	}()
	// The first byte of a large file takes minutes, and a receiver ends a silent request. So the
	// request begins only when that byte is there.
	file := bufio.NewReader(pr)
	if _, err = file.Peek(1); err == nil || errors.Is(err, io.EOF) {
		err = p.deliver(ctx, head, file)
	}
	_ = pr.CloseWithError(errors.New("peer: the snapshot is not wanted any more"))
	if bad := <-failed; err == nil {
		err = bad
	} else if bad != nil && !errors.Is(bad, io.ErrClosedPipe) && !errors.Is(err, bad) {
		err = errors.Join(err, bad)
	}
	overdue.Stop()
	return written.n, err
}

// counter counts the bytes that are written.
type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
