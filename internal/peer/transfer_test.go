package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A fault serves piece number n, counted from 1 and with repetitions. next is the receiver.
type fault func(n int64, next http.Handler, w http.ResponseWriter, r *http.Request)

// transferPair returns two members. A nil fault makes a receiver that knows no transfers. With
// any other, the answer to the first opening request is lost.
func transferPair(t *testing.T, f fault) (a, b *testMember) {
	t.Parallel()
	a, b = newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	var openings, pieces atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == pathTransfer && f == nil:
			http.NotFound(w, r)
		case r.URL.Path == pathTransfer && openings.Add(1) == 1:
			b.handler().ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		case r.URL.Path == pathPiece:
			f(pieces.Add(1), b.handler(), w, r)
		default:
			b.handler().ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() { b.stop(); front.Close() })
	b.url = front.URL
	connect(t, a, b)
	return a, b
}

func noFault(_ int64, next http.Handler, w http.ResponseWriter, r *http.Request) {
	next.ServeHTTP(w, r)
}

func threePieces() []byte {
	file := make([]byte, 2*pieceBytes+1000)
	_, _ = rand.Read(file)
	return file
}

func (m *testMember) sendFile(file []byte) error {
	m.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, err := w.Write(file)
		return err
	}, 0)
	testtime.Until(m.tb, "the result of the snapshot", m.locked(func() bool {
		return len(m.sent) == 1
	}))
	return m.sent[0]
}

func TestTransferResumes(t *testing.T) {
	var carried atomic.Int64
	a, b := transferPair(t, func(n int64, next http.Handler, w http.ResponseWriter,
		r *http.Request) {
		body := &countingReader{r: r.Body}
		defer func() { carried.Add(body.n) }()
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(body)
		switch n {
		case 2: // the connection breaks within the second piece
			body.r = io.MultiReader(io.LimitReader(body.r, 12345), iotest.ErrReader(errTest))
		case 4, 6: // the answers to the third piece and to the end are lost
		default:
			next.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	})
	file := threePieces()
	require.NoError(t, a.sendFile(file))
	require.Len(t, b.received(), 1)
	require.True(t, bytes.Equal(file, b.snapshots[0]))
	require.InDelta(t, len(file)+12345+1000, carried.Load(), 500, "all but the heads of pieces")
}

func TestTransferNoticesAChangedByte(t *testing.T) {
	a, b := transferPair(t, func(n int64, next http.Handler, w http.ResponseWriter,
		r *http.Request) {
		if n == 2 {
			body, _ := io.ReadAll(r.Body)
			body[100]++
			r = r.Clone(r.Context())
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		next.ServeHTTP(w, r)
	})
	require.ErrorContains(t, a.sendFile(threePieces()), errChecksum.Error())
	require.Empty(t, b.received())
}

func TestTransferNoticesAMissingPiece(t *testing.T) {
	a, b := transferPair(t, func(n int64, next http.Handler, w http.ResponseWriter,
		r *http.Request) {
		if n == 3 {
			w.Header().Set(headerCluster, r.Header.Get(headerCluster))
			w.WriteHeader(http.StatusAccepted)
			return
		}
		next.ServeHTTP(w, r)
	})
	require.ErrorContains(t, a.sendFile(threePieces()), errChecksum.Error())
	require.Empty(t, b.received())
}

func TestSnapshotForAMemberWithoutTransfers(t *testing.T) {
	a, b := transferPair(t, nil)
	require.NoError(t, a.sendFile([]byte("file")))
	require.Len(t, b.received(), 1)
	require.Equal(t, "file", string(b.snapshots[0]))
}

func TestFailedImageEndsTheTransfer(t *testing.T) {
	a, b := transferPair(t, noFault)
	a.t.SendSnapshot(snapshotTo(2),
		func(context.Context, io.Writer, snapshot.Form) error { return errTest }, 0)
	testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
		return len(a.sent) == 1
	}))
	testtime.Until(t, "the end of the transfer", b.locked(b.t.arrival.Load().ended))
	require.Empty(t, b.received())
}

func TestBothSidesOfATransferGiveUp(t *testing.T) {
	t.Parallel()
	m := newTestMember(t, 2, nil)
	m.t.Stop()
	m.start(func(c *Config) { c.ReadTimeout = time.Millisecond })
	require.NoError(t, m.t.beginArrival(nil, snapshotTo(2), rand.Reader))
	a := m.t.arrival.Load()
	testtime.Until(t, "the end of the transfer", m.locked(a.ended))
	require.ErrorIs(t, a.err, errAbandoned)

	m.t.addRemote(1, []string{"http://127.0.0.1:1"})
	require.Error(t, m.t.peer(1).sendPiece(t.Context(), pieceHead{}, nil))
}

func TestNewLeaderReplacesATransfer(t *testing.T) {
	a, b := transferPair(t, noFault)
	require.NoError(t, b.t.beginArrival(nil, snapshotTo(2), rand.Reader))
	old := b.t.arrival.Load()
	_, err := b.t.endArrival(t.Context(), &raftpb.Message{})
	require.ErrorIs(t, err, errOutdated)
	require.NoError(t, a.sendFile([]byte("file")))
	require.ErrorIs(t, old.err, errReplaced)
	require.ErrorContains(t, a.t.peer(2).sendPiece(t.Context(), pieceHead{ID: old.id}, nil),
		"unknown transfer")
}

func TestSenderAbortsATransfer(t *testing.T) {
	a, b := transferPair(t, noFault)
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, _ = w.Write(make([]byte, 2*snapshotBuffer))
		return errTest
	}, 0)
	testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
		return len(a.sent) == 1
	}))
	got := b.t.arrival.Load()
	testtime.Until(t, "the end of the transfer", b.locked(got.ended))
	require.ErrorIs(t, got.err, errAborted)
}

func TestLaterTermCancelsThePlanOfASnapshot(t *testing.T) {
	a, _ := transferPair(t, noFault)
	old := snapshotTo(2)
	*old.Term--
	var cause error
	begun := make(chan struct{})
	a.t.SendSnapshot(old, func(ctx context.Context, _ io.Writer, _ snapshot.Form) error {
		close(begun)
		<-ctx.Done()
		cause = context.Cause(ctx)
		return cause
	}, 0)
	<-begun
	require.NoError(t, a.sendFile([]byte("file")))
	a.t.Stop()
	require.ErrorIs(t, cause, errReplaced)
	require.Len(t, a.sent, 1, "raft would take a report of the old one for that of the new one")
	require.Empty(t, a.t.sending)
}

func TestBytesKeepATransferAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		defer w.Close()
		go func() { _, _ = io.Copy(io.Discard, r) }()
		a := &arrival{file: w, within: time.Minute, expiry: time.AfterFunc(time.Minute, t.Fail)}
		defer a.expiry.Stop()
		for range 3 {
			time.Sleep(a.within / 2)
			_, _ = a.Write([]byte{1})
		}
	})
}

// formFor returns the form that a sender chooses for the receiver of transferPair.
func formFor(t *testing.T, f fault) snapshot.Form {
	a, _ := transferPair(t, f)
	got := make(chan snapshot.Form, 1)
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, _ io.Writer, form snapshot.Form) error {
		got <- form
		return nil
	}, 0)
	return <-got
}

func TestFileForAMemberWithoutTransfers(t *testing.T) { require.Zero(t, formFor(t, nil)) }

func TestStreamForAMemberWithTransfers(t *testing.T) {
	require.Equal(t, snapshot.Form{Stream: true}, formFor(t, noFault))
}

func emptyImage(context.Context, io.Writer, snapshot.Form) error { return nil }

func TestPiecesGrowForDistantMembers(t *testing.T) {
	const far = 20 * time.Millisecond
	require.Equal(t, pieceBytes, pieceSize(100e9, time.Minute, time.Millisecond))
	require.Equal(t, pieceBytes, pieceSize(100e6, 0, far), "a small database")
	require.Equal(t, pieceBytes, pieceSize(10e9, time.Hour, far), "a slow link")
	require.Equal(t, 16<<20, pieceSize(3e9, time.Minute, far))
	require.Equal(t, maxPieceBytes, pieceSize(100e9, time.Minute, far))
}
