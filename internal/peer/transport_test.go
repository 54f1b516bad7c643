package peer

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

func beat(from, to, n uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(from), To: new(to),
		Term: new(n)}
}

// TestEveryMessage sends a message of each type, in both directions.
func TestEveryMessage(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	for _, way := range []struct{ from, to *testMember }{{a, b}, {b, a}} {
		var all []*raftpb.Message
		for typ := raftpb.MsgProp; typ <= raftpb.MsgPreVoteResp; typ++ {
			m := &raftpb.Message{Type: typ.Enum(), From: new(uint64(way.from.id)),
				To: new(uint64(way.to.id)), Term: new(uint64(3)),
				Index: new(uint64(7)), Context: []byte("ctx"),
				Entries: []*raftpb.Entry{entry(8, 3, "data")}}
			if typ == raftpb.MsgSnap {
				continue
			}
			if travels(m) {
				all = append(all, m)
			} else {
				way.from.t.Send([]*raftpb.Message{m}) // nobody accepts messages of this type
			}
		}
		way.from.t.Send(all)
		got := way.to.await(len(all))
		require.Len(t, got, len(all))
		for _, m := range all {
			found := false
			for _, g := range got {
				found = found || proto.Equal(m, g)
			}
			require.True(t, found, "%v", m)
		}
	}
}

// TestOrder sends more messages than a queue holds, and checks their order. Entries have many
// sizes.
func TestOrder(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	const count = 3000
	blob := make([]byte, 300<<10)
	_, _ = rand.Read(blob)
	for i := range uint64(count) {
		e := entry(i+1, 1, "x")
		if i%100 == 0 {
			e.Data = blob[:i*100]
		}
		a.t.Send([]*raftpb.Message{
			{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)),
				Term: new(uint64(1)), LogTerm: new(uint64(1)), Index: new(i),
				Entries: []*raftpb.Entry{e}},
			beat(1, 2, i),
		})
		if i%500 == 0 {
			b.await(int(2 * i))
		}
	}
	app, other := uint64(0), uint64(0)
	for _, m := range b.await(2 * count) {
		if m.GetType() == raftpb.MsgApp {
			require.Equal(t, app, m.GetIndex())
			require.Len(t, m.Entries, 1)
			require.Equal(t, app+1, m.Entries[0].GetIndex())
			if app%100 == 0 {
				require.True(t, bytes.Equal(blob[:app*100], m.Entries[0].Data))
			}
			app++
		} else {
			require.Equal(t, other, m.GetTerm())
			other++
		}
	}
	require.Zero(t, a.unreachable[2])
}

// TestBigEntries sends entries of 8 MiB.
func TestBigEntries(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	msgs := appMessages(1, 2, 3, 1, 8<<20)
	for _, m := range msgs {
		_, _ = rand.Read(m.Entries[0].Data)
	}
	a.t.Send(msgs)
	for i, m := range b.await(3) {
		require.True(t, proto.Equal(msgs[i], m))
		require.LessOrEqual(t, cap(m.Entries[0].Data), 9<<20,
			"an entry keeps no more alive than itself")
	}
}

// A member learns from the refused connection that a peer has ended, and needs no timeout.
func TestEndOfAPeerIsNoticedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		connect(t, a, b)
		time.Sleep(2 * stableAfter)
		b.stop()
		synctest.Wait()
		require.True(t, a.look(func() bool { return len(a.down) == 1 }))
	})
}

// TestRestart stops a member and starts it again at the same address.
func TestRestart(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	_, ok := a.t.ActiveSince(2)
	require.True(t, ok)
	_, ok = a.t.ActiveSince(9)
	require.False(t, ok)
	for round := 1; round <= 2; round++ {
		b.stop()
		testtime.Until(t, "the loss of the peer", a.locked(func() bool {
			return len(a.down) == round
		}))
		testtime.Until(t, "an inactive peer", func() bool {
			_, active := a.t.ActiveSince(2)
			return !active
		})
		a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
		testtime.Until(t, "an unreachable peer", a.locked(func() bool {
			return a.unreachable[2] > 0
		}))
		b.listen(b.addr)
		b.start(nil)
		connect(t, a, b)
		a.t.Send([]*raftpb.Message{beat(1, 2, 2)})
		b.await(round)
		b.t.Send([]*raftpb.Message{beat(2, 1, 2)})
		a.await(round)
	}
	require.Equal(t, []cluster.ID{2, 2}, a.down)
	require.Error(t, a.t.Peers()[0].LastError)
}

func snapshotTo(to uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: new(uint64(1)), To: new(to),
		Term: new(uint64(4)),
		Snapshot: &raftpb.Snapshot{Data: []byte("{}"),
			Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(12)), Term: new(uint64(4))}}}
}

// TestRemoved: a member learns that it was removed, from its streams and from its requests.
func TestRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		connect(t, a, b)
		a.mu.Lock()
		a.removed[2] = true
		a.mu.Unlock()
		before := runtime.NumGoroutine()
		a.t.SetPeers([]cluster.Member{a.self()})
		testtime.Until(t, "the report of the removal", b.locked(func() bool {
			return len(b.expelled) == 1
		}))
		require.Empty(t, a.t.Peers())
		testtime.Within(t, 5*time.Second, "fewer goroutines", func() bool {
			return runtime.NumGoroutine() < before
		})
		// sent in a request, because there are no streams any more
		b.t.Send([]*raftpb.Message{beat(2, 1, 1)})
		testtime.Until(t, "an unreachable peer", b.locked(func() bool {
			return b.unreachable[1] > 0
		}))
		time.Sleep(50 * time.Millisecond)
		require.Len(t, b.expelled, 1, "it is told once")
		require.Empty(t, a.received())

		c, d := newMemoryMember(t, 3, nil), newMemoryMember(t, 4, nil)
		d.removed[3] = true
		c.t.SetPeers([]cluster.Member{d.self()})
		c.t.peer(4).cancel() // so that it can only use requests
		p := newPeer(c.t, 5, false)
		p.addrs.set(parseURLs([]string{d.url}))
		p.pipeline.push(beat(3, 4, 1))
		testtime.Until(t, "the report of the removal", c.locked(func() bool {
			return len(c.expelled) > 0
		}))
	})
}

// TestUnawareMember: a member that does not know the sender yet answers it nevertheless.
func TestUnawareMember(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	b.t.SetPeers([]cluster.Member{a.self(), b.self()})
	testtime.Until(t, "the peer", func() bool {
		return a.t.peer(2) != nil
	})
	require.True(t, a.t.Peers()[0].Temporary)
	require.Equal(t, []string{b.url}, a.t.Peers()[0].URLs)
	require.Empty(t, a.t.ListedURLs(2), "a stranger could name an address, and show its key there")
	// sent in a request, because member 1 refuses streams
	b.t.Send([]*raftpb.Message{beat(2, 1, 1)})
	a.await(1)
	a.t.Send([]*raftpb.Message{beat(1, 2, 2), appMessages(1, 2, 1, 3, 10)[0]})
	b.await(2)
	testtime.Until(t, "an active peer", func() bool {
		_, active := a.t.ActiveSince(2)
		return active
	})
	// A remote stays when the members change, and can become a member.
	a.t.SetPeers([]cluster.Member{a.self(), {ID: 7}})
	require.NotNil(t, a.t.peer(2))
	connect(t, a, b)
	require.Len(t, a.t.Peers(), 1)
	require.False(t, a.t.Peers()[0].Temporary)
	require.Equal(t, []string{b.url}, a.t.ListedURLs(2))
	b.t.Send([]*raftpb.Message{beat(2, 1, 3)})
	require.Equal(t, uint64(3), a.await(2)[1].GetTerm())
}

// TestRemotesAreBounded: a sender that uses many IDs cannot fill the memory.
func TestRemotesAreBounded(t *testing.T) {
	a := newTestMember(t, 1, nil)
	for id := cluster.ID(10); id < 10+2*maxRemotes; id++ {
		a.t.addRemote(id, []string{"http://127.0.0.1:1"})
	}
	require.Len(t, a.t.Peers(), maxRemotes)
	require.NotNil(t, a.t.peer(9+2*maxRemotes))
	a.t.addRemote(1, []string{"http://127.0.0.1:1"})
	a.t.addRemote(0, []string{"http://127.0.0.1:1"})
	require.Nil(t, a.t.peer(1))
	a.removed[5] = true
	a.t.addRemote(5, []string{"http://127.0.0.1:1"})
	a.t.addRemote(6, []string{"", "%zz", "ftp://x", "http:///path"})
	require.Nil(t, a.t.peer(5))
	require.Nil(t, a.t.peer(6))
	a.t.addRemote(9+2*maxRemotes, []string{"http://127.0.0.1:2"})
	require.Equal(t, []string{"http://127.0.0.1:2"}, a.t.peer(9+2*maxRemotes).addrs.list())
}

// TestNewerStream opens a second stream of the same kind. The first one ends regularly.
func TestNewerStream(t *testing.T) {
	a := newTestMember(t, 1, nil)
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{"http://127.0.0.1:1"}}})
	open := func() *http.Response {
		req, err := http.NewRequest(http.MethodGet, a.url+"/raft/stream/message/2", nil)
		require.NoError(t, err)
		req.Header = http.Header{headerVersion: {"3.5.0"}, headerMinVersion: {"3.0.0"},
			headerCluster: {"c1"}, headerFrom: {"2"}, headerTo: {"1"}}
		resp, err := (&http.Transport{}).RoundTrip(req)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.Equal(t, []string{"chunked"}, resp.TransferEncoding)
		require.Equal(t, "3.7.3", resp.Header.Get(headerVersion))
		require.Equal(t, "c1", resp.Header.Get(headerCluster))
		return resp
	}
	first, second := open(), open()
	rest, err := io.ReadAll(first.Body)
	require.NoError(t, err, "the end is a regular one")
	require.Empty(t, rest)
	a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
	m, _, err := newFrameReader(streamMessage, second.Body, 2, 1).next()
	require.NoError(t, err)
	require.True(t, proto.Equal(beat(1, 2, 1), m))
	_ = second.Body.Close()
	testtime.Until(t, "the end of the stream", func() bool {
		return a.t.peer(2).message.Load() == nil
	})
}

// TestWithoutLimits: a peer that has not connected yet may not enforce quotas. A peer that has
// connected without the header does not enforce them.
func TestWithoutLimits(t *testing.T) {
	a := newTestMember(t, 1, nil)
	expect := func(want ...any) {
		t.Helper()
		id, silent, found := a.t.WithoutLimits()
		require.Equal(t, want, []any{id, silent, found})
	}
	expect(cluster.ID(0), false, false)
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{"http://127.0.0.1:1"}},
		{ID: 3, PeerURLs: []string{"http://127.0.0.1:1"}}})
	come := func(id string, more http.Header) {
		req, err := http.NewRequest(http.MethodGet, a.url+"/raft/stream/message/"+id, nil)
		require.NoError(t, err)
		req.Header = http.Header{headerVersion: {"3.5.0"}, headerMinVersion: {"3.0.0"},
			headerCluster: {"c1"}, headerFrom: {id}, headerTo: {"1"}}
		maps.Copy(req.Header, more)
		resp, err := (&http.Transport{}).RoundTrip(req)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, resp.StatusCode)
		_ = resp.Body.Close()
	}
	come("2", newTestMember(t, 2, nil).t.me.head)
	expect(cluster.ID(3), true, true)
	come("3", nil)
	expect(cluster.ID(3), false, true)
	require.EqualValues(t, wire.CurrentLevel, a.t.Level(2))
	require.EqualValues(t, 0, a.t.Level(3))
	come("3", newTestMember(t, 3, nil).t.me.head)
	expect(cluster.ID(0), false, false)
	come("2", nil)
	expect(cluster.ID(2), false, true)
}

// TestSnapshot sends complete snapshots, one that cannot be read, and one that the receiver
// refuses.
func TestSnapshot(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	image := make([]byte, 5<<20)
	_, _ = rand.Read(image)
	send := func(write func(context.Context, io.Writer, snapshot.Form) error) error {
		a.mu.Lock()
		n := len(a.sent)
		a.mu.Unlock()
		a.t.SendSnapshot(snapshotTo(2), write, int64(len(image)))
		testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
			return len(a.sent) == n+1
		}))
		return a.sent[n]
	}
	whole := func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, err := w.Write(image)
		return err
	}
	require.NoError(t, send(whole))
	require.True(t, bytes.Equal(image, b.snapshots[0]))
	require.True(t, proto.Equal(snapshotTo(2), b.received()[0]))
	require.NoError(t, send(emptyImage))
	require.Empty(t, b.snapshots[1])
	require.ErrorContains(t, send(func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_ = whole(t.Context(), w, snapshot.Form{})
		return errors.New("broken disk")
	}), "broken disk")
	require.Len(t, b.snapshots, 2, "what breaks off is not taken for whole")
	keep := func(f func(*raftpb.Message, io.Reader) error) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.keep = f
	}
	keep(func(*raftpb.Message, io.Reader) error { return errors.New("no space") })
	require.ErrorContains(t, send(whole), "no space")
	keep(nil)
	require.NoError(t, send(whole))

	// Only one snapshot is sent to a peer at a time.
	hold := make(chan struct{})
	a.t.SendSnapshot(snapshotTo(2), func(context.Context, io.Writer, snapshot.Form) error {
		<-hold
		return nil
	}, 0)
	require.Equal(t, errTooManySnapshots, send(whole))
	close(hold)
	testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
		return len(a.sent) == 7
	}))
	require.NoError(t, a.sent[6])
	require.Error(t, func() error { a.t.SendSnapshot(snapshotTo(9), whole, 0); return a.sent[7] }())

	// A MsgSnap in Send is a mistake. It is dropped, and raft is told.
	a.t.Send([]*raftpb.Message{snapshotTo(2)})
	require.Error(t, a.sent[8])

	// Stop ends a transfer.
	var writing atomic.Bool
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		for ; ; writing.Store(true) {
			if _, err := w.Write(image); err != nil {
				return err
			}
		}
	}, 0)
	testtime.Until(t, "the first write", a.locked(writing.Load))
	a.t.Stop()
	require.Error(t, a.sent[9])
}

// TestBounds: a peer does not read. Messages beyond the limits are dropped, and raft is told.
func TestBounds(t *testing.T) {
	synctest.Test(t, testBounds)
}

func testBounds(t *testing.T) {
	a := newMemoryMember(t, 1, nil)
	a.t.Stop()
	a.start(func(c *Config) { c.WriteTimeout = 300 * time.Millisecond })
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{"http://" + ports.Free(t)}}})
	conn, err := memnet.Dial(t.Context(), a.addr)
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn,
		"GET /raft/stream/msgapp/2 HTTP/1.1\r\nHost: x\r\nX-Server-Version: 3.7.3\r\nX-Min-Cluster-Version: 3.0.0\r\nX-Etcd-Cluster-ID: c1\r\nX-Raft-To: 1\r\n\r\n")
	require.NoError(t, err)
	testtime.Within(t, 5*time.Second, "the stream", func() bool {
		return a.t.peer(2).app.Load() != nil
	})
	l := a.t.peer(2).app.Load()
	msgs := appMessages(1, 2, 1, 1, 1<<20)
	for range 200 {
		a.t.Send(msgs)
	}
	require.Positive(t, a.unreachable[2])
	l.mu.Lock()
	require.LessOrEqual(t, l.bytes, maxQueuedBytes)
	l.mu.Unlock()
	// A write that takes too long ends the stream.
	testtime.Within(t, 5*time.Second, "the end of the stream", func() bool {
		return a.t.peer(2).app.Load() == nil
	})
	require.False(t, l.push(msgs[0]))

	// The same for many small messages, and for requests to an address that does not answer.
	silent, err := memnet.Listen("tcp", ports.Free(t))
	require.NoError(t, err)
	defer silent.Close()
	a.t.SetPeers([]cluster.Member{{ID: 3, PeerURLs: []string{"http://" + silent.Addr().String()}}})
	for range 2 * pipelineQueue {
		a.t.Send([]*raftpb.Message{beat(1, 3, 1)})
	}
	testtime.Until(t, "an unreachable peer", a.locked(func() bool {
		return a.unreachable[3] >= pipelineQueue-pipelineWorkers
	}))
	p := a.t.peer(3)
	l = newStreamWriter(p, streamMessage, conn)
	for range maxQueued + 1 {
		require.True(t, l.push(beat(1, 3, 1)))
	}
	require.Len(t, l.queue, maxQueued)
}

// TestSilentPeer opens streams to a server that sends nothing.
func TestSilentPeer(t *testing.T) {
	synctest.Test(t, testSilentPeer)
}

func testSilentPeer(t *testing.T) {
	var opened atomic.Int64
	mute, err := memnet.Listen("tcp", ports.Free(t))
	require.NoError(t, err)
	defer mute.Close()
	go func() {
		for {
			c, err := mute.Accept()
			if err != nil {
				return
			}
			opened.Add(1)
			_, _ = http.ReadRequest(bufio.NewReader(c))
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n"+headerCluster+": "+
				cluster.ID(testCluster).String()+"\r\nTransfer-Encoding: chunked\r\n\r\n")
			t.Cleanup(func() { _ = c.Close() })
		}
	}()
	a := newMemoryMember(t, 1, nil)
	a.t.Stop()
	a.start(func(c *Config) { c.ReadTimeout = 200 * time.Millisecond })
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{"http://" + mute.Addr().String()}}})
	testtime.Within(t, 5*time.Second, "four connections", func() bool {
		return opened.Load() >= 4
	})
	require.Empty(t, a.down)
	require.ErrorContains(t, a.t.Peers()[0].LastError, "timeout")
}

// oneConn is a listener that accepts one connection.
type oneConn struct{ conn net.Conn }

func (l *oneConn) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

func (*oneConn) Close() error   { return nil }
func (*oneConn) Addr() net.Addr { return &net.TCPAddr{} }

// pipeStreams makes a member open its streams from another one without a network.
func (m *testMember) pipeStreams(from *testMember) {
	cfg, streams := m.t.cfg, m.t.streams.tcp
	streams.Proxy = nil
	streams.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		_ = http.Serve(&oneConn{far}, from.handler()) // returns at once; far is still served
		return &timedConn{Conn: near, read: cfg.ReadTimeout, write: cfg.WriteTimeout}, nil
	}
}

// TestIdleStream checks that an idle stream stays open. The clock is simulated, so that a busy
// machine cannot delay a heartbeat.
func TestIdleStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &testMember{tb: t, id: 1, url: "http://a:2380", unreachable: map[cluster.ID]int{}}
		b := &testMember{tb: t, id: 2, url: "http://b:2380", unreachable: map[cluster.ID]int{}}
		for _, m := range []*testMember{a, b} {
			m.start(func(c *Config) { c.ReadTimeout = 300 * time.Millisecond })
			defer m.t.Stop()
		}
		a.pipeStreams(b)
		b.pipeStreams(a)
		connect(t, a, b)
		first := a.t.peer(2).app.Load()
		since, _ := a.t.ActiveSince(2)
		time.Sleep(900 * time.Millisecond)
		require.Same(t, first, a.t.peer(2).app.Load())
		still, ok := a.t.ActiveSince(2)
		require.True(t, ok)
		require.Equal(t, since, still)
		require.Empty(t, a.received())
	})
}

// TestAddresses: a peer has several addresses, and only one of them works at a time.
func TestAddresses(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	gone := "http://" + ports.Free(t)
	b.t.SetPeers([]cluster.Member{a.self()})
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{gone, b.url}}})
	b.awaitStreams(t, 1)
	a.awaitStreams(t, 2)
	require.Empty(t, a.down)
	same := a.t.peer(2)
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{gone}}})
	require.Same(t, same, a.t.peer(2))
	a.t.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{gone, b.url}}})
	b.stop()
	testtime.Until(t, "the loss of the peer", a.locked(func() bool { return len(a.down) == 1 }))

	var addrs addresses
	require.Nil(t, addrs.pick())
	addrs.set(parseURLs([]string{"http://a:1/x", "http://b:2"}))
	u := addrs.pick()
	require.Equal(t, "http://a:1", u.String())
	require.False(t, addrs.failed(u, true))
	v := addrs.pick()
	require.Equal(t, "http://b:2", v.String())
	require.False(t, addrs.failed(v, false))
	require.False(t, addrs.failed(addrs.pick(), true))
	require.True(t, addrs.failed(v, true))
	addrs.alive()
	require.False(t, addrs.failed(v, true))
	require.False(t, addrs.set(parseURLs([]string{"http://a:1", "http://b:2"})))
}

// TestTLS connects members with certificates.
func TestTLS(t *testing.T) {
	f, err := tlsfiles.SelfSigned(t.TempDir(), []string{"127.0.0.1"}, 1, time.Now())
	require.NoError(t, err)
	src, err := tlsfiles.Open(tlsfiles.Options{Files: tlsfiles.Files{Cert: f.Cert, Key: f.Key,
		CA: f.Cert}})
	require.NoError(t, err)
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	for _, m := range []*testMember{a, b} {
		l, err := tls.Listen("tcp", "127.0.0.1:0", src.Server("h2", "http/1.1"))
		require.NoError(t, err)
		m.t.Stop()
		m.url = "https://" + l.Addr().String()
		m.start(func(c *Config) { c.TLS = src.Client })
		go func() { _ = m.srv.Serve(l) }()
	}
	connect(t, a, b)
	msgs := appMessages(1, 2, 20, 5, 20<<10)
	a.t.Send(msgs)
	for i, m := range b.await(len(msgs)) {
		require.True(t, proto.Equal(msgs[i], m))
	}
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, err := w.Write(make([]byte, 1<<20))
		return err
	}, 1<<20)
	b.await(len(msgs) + 1)
	c := NewClient(src.Client, nil, testtime.Patience)
	defer c.Close()
	_, _, err = c.Version(t.Context(), b.url)
	require.NoError(t, err)
	b.stop()
	testtime.Until(t, "the loss of the peer", a.locked(func() bool { return len(a.down) == 1 }))
}

// TestUnixSocket connects members over Unix sockets.
func TestUnixSocket(t *testing.T) {
	t.Chdir(t.TempDir())
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	for _, m := range []*testMember{a, b} {
		name := "localhost:" + m.id.String()
		l, err := net.Listen("unix", filepath.Join(".", name))
		require.NoError(t, err)
		m.url = "unix://" + name
		go func() { _ = m.srv.Serve(l) }()
	}
	connect(t, a, b)
	a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
	b.await(1)
	b.stop()
	testtime.Until(t, "the loss of the peer", a.locked(func() bool { return len(a.down) == 1 }))
}

// TestStop checks that no goroutine is left.
func TestStop(t *testing.T) {
	http.DefaultTransport.(*http.Transport).CloseIdleConnections()
	before := runtime.NumGoroutine()
	a, b, c := newTestMember(t, 1, nil), newTestMember(t, 2, nil), newTestMember(t, 3, nil)
	connect(t, a, b, c)
	block := make(chan struct{})
	b.keep = func(_ *raftpb.Message, image io.Reader) error {
		close(block)
		_, err := io.ReadAll(image)
		return err
	}
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, err := w.Write(make([]byte, 2*snapshotBuffer))
		<-block
		return err
	}, 0)
	<-block
	a.t.SetPeers([]cluster.Member{a.self(), b.self(), c.self(),
		{ID: 9, PeerURLs: []string{"http://127.0.0.1:1"}}})
	for range 1000 {
		a.t.Send([]*raftpb.Message{beat(1, 2, 1), beat(1, 3, 1), beat(1, 9, 1)})
	}
	for _, m := range []*testMember{c, b, a} {
		m.stop()
		m.t.Stop() // again
		m.t.Send([]*raftpb.Message{beat(uint64(m.id), 2, 1)})
		m.t.SetPeers([]cluster.Member{a.self(), b.self(), c.self()})
		require.Empty(t, m.t.Peers())
		called := 0
		m.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer,
			_ snapshot.Form) error {
			called++
			_, err := w.Write([]byte("x"))
			require.Error(t, err)
			return nil
		}, 0)
		require.Equal(t, 1, called)
	}
	testtime.UntilNoError(t, "the end of the goroutines", func() error {
		now := runtime.NumGoroutine()
		if now <= before {
			return nil
		}
		buf := make([]byte, 1<<20)
		return fmt.Errorf("%d goroutines, %d before\n%s", now, before, buf[:runtime.Stack(buf, true)])
	})
}

// TestMetrics checks the metrics and their names.
func TestMetrics(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	a.t.Stop()
	a.start(func(c *Config) { c.Metrics = NewMetrics(reg) })
	connect(t, a, b)
	a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
	b.await(1)
	b.t.Send([]*raftpb.Message{beat(2, 1, 1)})
	a.await(1)
	a.t.SendSnapshot(snapshotTo(2), emptyImage, 0)
	testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
		return len(a.sent) == 1
	}))
	b.t.SendSnapshot(&raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: new(uint64(2)),
		To: new(uint64(1)), Snapshot: &raftpb.Snapshot{},
	}, func(context.Context, io.Writer, snapshot.Form) error {
		return nil
	}, 0)
	testtime.Until(t, "the result of the snapshot", b.locked(func() bool {
		return len(b.sent) == 1
	}))
	figure := func(name string, labels ...string) float64 {
		all, err := reg.Gather()
		require.NoError(t, err)
		for _, f := range all {
			require.True(t, strings.HasPrefix(f.GetName(), "etcd_network_"))
			for _, m := range f.GetMetric() {
				var got []string
				for _, l := range m.GetLabel() {
					got = append(got, l.GetName()+"="+l.GetValue())
				}
				if f.GetName() == "etcd_network_"+name && slices.Equal(got, labels) {
					return m.GetGauge().GetValue() + m.GetCounter().GetValue() +
						float64(m.GetHistogram().GetSampleCount())
				}
			}
		}
		return -1
	}
	require.Equal(t, 1.0, figure("active_peers", "Local=1", "Remote=2"))
	require.Equal(t, 1.0, figure("snapshot_send_success", "To=2"))
	require.Equal(t, 1.0, figure("snapshot_send_total_duration_seconds", "To=2"))
	require.Equal(t, 0.0, figure("snapshot_send_inflights_total", "To=2"))
	require.Equal(t, 1.0, figure("snapshot_receive_success", "From=2"))
	require.Positive(t, figure("peer_sent_bytes_total", "To=2"))
	require.Positive(t, figure("peer_received_bytes_total", "From=2"))
	b.stop()
	testtime.Until(t, "the count of the disconnect", func() bool {
		return figure("disconnected_peers_total", "Local=1", "Remote=2") == 1
	})
	a.t.Stop()
	require.Zero(t, figure("active_peers", "Local=1", "Remote=2"))
}

// TestProbing measures the distance to a peer, and finds a peer whose clock is wrong.
func TestProbing(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	p := a.t.peer(2)
	before := time.Now()
	rtt, now, err := p.ask()
	require.NoError(t, err)
	require.WithinRange(t, before.Add(rtt), before, time.Now())
	require.WithinRange(t, now, before, time.Now())
	s := p.status.probed(100*time.Millisecond, func(s time.Duration) time.Duration {
		return time.Second - s/2
	})
	require.Equal(t, 100*time.Millisecond, s.RoundTrip)
	require.Equal(t, 950*time.Millisecond, s.ClockDifference)
	require.Equal(t, 110*time.Millisecond, p.status.probed(180*time.Millisecond,
		func(time.Duration) time.Duration {
			return 0
		}).RoundTrip)
	for _, body := range []string{`{"OK":false}`, `{`, ``} {
		srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, body)
		})}
		l, err := net.Listen("tcp", ports.Free(t))
		require.NoError(t, err)
		go func() { _ = srv.Serve(l) }()
		p.addrs.set(parseURLs([]string{"http://" + l.Addr().String()}))
		_, _, err = p.ask()
		require.Error(t, err)
		_ = srv.Close()
	}
	_, _, err = p.ask()
	require.Error(t, err)
	p.addrs.set(nil)
	_, _, err = p.ask()
	require.Error(t, err)
}

// TestWrongClock: a wrong clock and a missing answer are logged, but not at every probe.
func TestWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		a := newMemoryMember(t, 1, nil)
		a.t.Stop()
		reg := prometheus.NewRegistry()
		a.start(func(c *Config) {
			c.Logger, c.Metrics = slog.New(slog.NewTextHandler(&text, nil)), NewMetrics(reg)
		})
		l, err := memnet.Listen("tcp", ports.Free(t))
		require.NoError(t, err)
		srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"OK":true,"Now":%q}`,
				time.Now().Add(time.Hour).Format(time.RFC3339Nano))
		})}
		go func() { _ = srv.Serve(l) }()
		p := newPeer(a.t, 2, false)
		p.addrs.set(parseURLs([]string{"http://" + l.Addr().String()}))
		b := &prober{p: p}
		b.probe()
		b.probe()
		require.InDelta(t, -time.Hour, p.status.get().ClockDifference, float64(time.Second))
		require.Equal(t, 1, strings.Count(text.String(), "high clock drift"))
		_ = srv.Close()
		b.probe()
		b.probe()
		require.Equal(t, 1, strings.Count(text.String(), "unhealthy"))
	})
}

// TestMisfits dials members that refuse this one.
func TestMisfits(t *testing.T) {
	for _, c := range []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) { c.ClusterID = 0xc2 }, "cluster ID mismatch"},
		{func(c *Config) { c.MinClusterVersion = "3.9.0" }, "incompatible version"},
		{func(c *Config) { c.ID = 3 }, "to field mismatch"},
		{nil, "does not know this member"},
	} {
		a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
		b.t.Stop()
		b.start(c.change)
		if c.change != nil {
			b.t.SetPeers([]cluster.Member{a.self()})
		}
		a.t.SetPeers([]cluster.Member{b.self()})
		testtime.Until(t, "the refusal", func() bool {
			return a.t.Peers()[0].LastError != nil
		})
		require.ErrorContains(t, a.t.Peers()[0].LastError, c.want)
		if c.want != "does not know this member" {
			a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
			testtime.Until(t, "an unreachable peer", a.locked(func() bool {
				return a.unreachable[2] > 0
			}))
		}
		require.Empty(t, a.down)
		require.Empty(t, a.expelled)
	}
}

// TestRefusedMessage: raft refuses a message from a stream, and the stream continues.
func TestRefusedMessage(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	connect(t, a, b)
	b.mu.Lock()
	b.processErr = errTest
	b.mu.Unlock()
	a.t.Send([]*raftpb.Message{beat(1, 2, 1), beat(1, 9, 1), beat(1, 2, 2)})
	b.await(2)
	// A message for another member is not passed to raft.
	l := a.t.peer(2).message.Load()
	l.push(beat(1, 9, 1))
	l.push(beat(1, 2, 3))
	l.signal()
	require.Equal(t, uint64(2), b.await(3)[2].GetTo())
}

// TestSlowBody: a sender sends very slowly, and the member stops while it waits.
func TestSlowBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newMemoryMember(t, 1, nil)
		a.t.Stop()
		a.start(func(c *Config) { c.ReadTimeout = 100 * time.Millisecond })
		begin := func(path, headers string) *bufio.Reader {
			conn, err := memnet.Dial(t.Context(), a.addr)
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
			_, err = io.WriteString(conn, "POST "+path+" HTTP/1.1\r\nHost: x\r\n"+headers+
				"X-Server-Version: 3.7.3\r\nX-Min-Cluster-Version: 3.0.0\r\n"+
				"X-Etcd-Cluster-ID: c1\r\nContent-Length: 100\r\n\r\n12345678")
			require.NoError(t, err)
			return bufio.NewReader(conn)
		}
		for _, path := range []string{"/raft", "/raft/snapshot", "/leases"} {
			resp, err := http.ReadResponse(begin(path, ""), nil)
			require.NoError(t, err)
			require.Equal(t, http.StatusBadRequest, resp.StatusCode)
		}
		a.t.Stop()
		a.start(func(c *Config) { c.ReadTimeout = time.Minute })
		// The status 100 comes when the handler begins to read the body.
		r := begin("/raft", "Expect: 100-continue\r\n")
		resp, err := http.ReadResponse(r, nil)
		require.NoError(t, err)
		require.Equal(t, http.StatusContinue, resp.StatusCode)
		began := time.Now()
		a.t.Stop()
		require.Less(t, time.Since(began), 5*time.Second)
		resp, err = http.ReadResponse(r, nil)
		require.NoError(t, err)
		require.Equal(t, http.StatusBadRequest, resp.StatusCode)
		time.Sleep(time.Second) // net/http waits before it closes a connection with an unread body
	})
}

// TestBusy: requests beyond the limit are refused.
func TestBusy(t *testing.T) {
	m := direct(t)
	for range cap(m.t.serving.snapshots) {
		m.t.serving.snapshots <- struct{}{}
	}
	r := httptest.NewRequest(http.MethodPost, "/raft/snapshot", strings.NewReader(""))
	r.Header = rightHead()
	w := httptest.NewRecorder()
	m.t.Handler().ServeHTTP(w, r)
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	// A body of unknown length is read up to the limit.
	r = httptest.NewRequest(http.MethodPost, "/leases",
		io.MultiReader(strings.NewReader(strings.Repeat("x", maxSmallBody)),
			strings.NewReader("x")))
	w = httptest.NewRecorder()
	m.t.Handler().ServeHTTP(w, r)
	require.Equal(t, http.StatusRequestEntityTooLarge, w.Code)
}

func TestNewPanics(t *testing.T) {
	for _, v := range []string{"3.7", "x", "3.7.x"} {
		require.Panics(t, func() { New(Config{Version: v, MinClusterVersion: "3.0.0"}) })
		require.Panics(t, func() { New(Config{Version: "3.7.3", MinClusterVersion: v}) })
	}
}
