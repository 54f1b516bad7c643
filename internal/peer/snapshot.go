package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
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

// Image writes a database in the form that the receiver needs. It must return when its context ends
// or its writer fails.
type Image = func(ctx context.Context, w io.Writer, form snapshot.Form) error

// dismiss lets an image that is not sent release its resources.
func dismiss(image Image, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = image(ctx, failing{err}, snapshot.Form{Stream: true})
}

// departure is a snapshot that is being sent. It holds a place in Transport.sending.
type departure struct {
	term   uint64
	cancel context.CancelCauseFunc
}

// beginDeparture reports whether d may begin. It cancels a departure of an earlier term, and takes
// its place: raft does not wait for that one any more.
func (p *peer) beginDeparture(d *departure) bool {
	p.departureMu.Lock()
	defer p.departureMu.Unlock()
	switch old := p.departure; {
	case old == nil:
		select {
		case p.t.sending <- struct{}{}:
		default:
			return false
		}
	case old.term < d.term:
		old.cancel(errReplaced)
	default:
		return false
	}
	p.departure = d
	return true
}

// endDeparture frees the place of d. It returns false if d has no place.
func (p *peer) endDeparture(d *departure) bool {
	d.cancel(nil)
	p.departureMu.Lock()
	defer p.departureMu.Unlock()
	if p.departure != d {
		return false
	}
	p.departure = nil
	<-p.t.sending
	return true
}

// SendSnapshot sends a MsgSnap, followed by the database file that image writes. It does this in
// the background and then calls Raft.SnapshotSent, unless a snapshot of a later term has replaced
// this one. It fails at once if the peer is unknown, if it is getting a snapshot of the same or a
// later term, or if maxSnapshots transfers are running. image is called exactly once in every case,
// so that it can release its resources. size estimates the whole database; 0 means unknown.
func (t *Transport) SendSnapshot(m *raftpb.Message, image Image, size int64) {
	to := cluster.ID(m.GetTo())
	p := t.peer(to)
	refuse := func(err error) {
		if f := func() { dismiss(image, err) }; !t.spawn(f) {
			f()
		}
		t.cfg.Raft.SnapshotSent(to, err)
	}
	if p == nil {
		refuse(errNoPeer)
		return
	}
	ctx, cancel := context.WithCancelCause(p.ctx)
	d := &departure{m.GetTerm(), cancel}
	if !p.beginDeparture(d) {
		cancel(nil)
		refuse(errTooManySnapshots)
		return
	}
	if !t.spawn(func() {
		if err := p.sendSnapshot(ctx, m, image, size); p.endDeparture(d) {
			t.cfg.Raft.SnapshotSent(to, err)
		}
	}) {
		p.endDeparture(d)
		refuse(errStopped)
	}
}

func (p *peer) sendSnapshot(ctx context.Context, m *raftpb.Message, image Image, size int64) error {
	began := time.Now()
	var counted *transfers
	if p.peerMetrics.all != nil {
		counted = &p.peerMetrics.all.send
	}
	done := p.peerMetrics.transferBegun(counted)
	log := p.log.With("snapshot-index", m.GetSnapshot().GetMetadata().GetIndex(), "bytes", size)
	log.Info("sending database snapshot")
	contactCount := p.status.contactCount()
	n, err := p.postSnapshot(ctx, m, image, size)
	done(time.Since(began).Seconds(), err)
	p.peerMetrics.sent(int(n))
	if err == nil {
		p.activated()
		log.Info("sent database snapshot", "took", time.Since(began).String())
		return nil
	}
	log.Warn("failed to send database snapshot", "error", err.Error())
	if !errors.Is(context.Cause(ctx), errReplaced) {
		p.failed("post", "sendMsgSnap", err, contactCount)
	}
	p.peerMetrics.notSent(1)
	return err
}

func (p *peer) postSnapshot(
	ctx context.Context, m *raftpb.Message, image Image, size int64,
) (int64, error) {
	head, err := proto.Marshal(m)
	if err != nil {
		dismiss(image, err)
		return 0, err
	}
	head = append(binary.BigEndian.AppendUint64(nil, uint64(len(head))), head...)
	id, form, err := p.beginTransfer(ctx, head)
	if err != nil {
		dismiss(image, err)
		return 0, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var overdue *time.Timer
	pr, pw := io.Pipe()
	written := &counter{w: pw, n: int64(len(head))}
	failed := make(chan error, 1)
	go func() {
		w := bufio.NewWriterSize(written, snapshotBuffer)
		err := image(ctx, w, form)
		if err == nil {
			err = w.Flush()
		}
		// After an error, the body must not end regularly: the peer would take the file for
		// complete.
		_ = pw.CloseWithError(err)
		within := storeTimeout + time.Duration(max(written.n, size)/storeRate)*time.Second
		overdue = time.AfterFunc(within, func() { cancel(errNotStored) })
		failed <- err
	}()
	if form.Stream {
		err = p.transfer(ctx, id, pr)
	} else {
		err = p.postWhole(ctx, head, bufio.NewReader(pr))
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

// postWhole sends a framed MsgSnap and its file in one request. The first byte of a large file
// takes minutes, and a receiver ends a silent request. So it begins only when that byte is there.
func (p *peer) postWhole(ctx context.Context, message []byte, file *bufio.Reader) error {
	if _, err := file.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return p.post(ctx, p.t.snapshots, pathSnapshot, typeBytes,
		io.MultiReader(bytes.NewReader(message), file))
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
