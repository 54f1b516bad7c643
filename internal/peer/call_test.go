package peer

import (
	"bytes"
	"context"
	"encoding/hex"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/rawio"
	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/fuzz"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The TTL of a lease shows how its renewal has travelled.
const (
	ttlOnStream  = 1000
	ttlInRequest = 2000

	heldLease    = 66 // its answer waits for the test
	refusedLease = 77
)

// testCallee gives each lease its ID plus ttlOnStream as the TTL.
type testCallee struct {
	id cluster.ID

	mu   sync.Mutex
	via  wire.Forwarder
	held []func()
}

func (c *testCallee) Renew(via wire.Forwarder, ids []int64, answer func([]int64, error)) {
	var ttls []int64
	for _, id := range ids {
		ttls = append(ttls, ttlOnStream+id)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.via = via; ids[0] {
	case heldLease:
		c.held = append(c.held, func() { answer(ttls, nil) })
	case refusedLease:
		answer(nil, wire.ErrNotLeader)
	default:
		answer(ttls, nil)
	}
}

func (c *testCallee) Witness(answer func(cluster.Witness, error)) {
	answer(cluster.Witness{Cluster: testCluster, Own: cluster.Progress{Member: c.id, Term: 3}}, nil)
}

func (c *testCallee) Work() {}

func (c *testCallee) takeHeld() (held []func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held, c.held = c.held, nil
	return held
}

// calledMember takes calls, and can make them.
type calledMember struct {
	*testMember
	callee *testCallee
	client *Client
}

func takingCalls(m *testMember, change func(*Config)) *calledMember {
	c := &calledMember{testMember: m, callee: &testCallee{id: m.id}}
	m.lease = func(_ context.Context, id int64) (int64, error) { return ttlInRequest + id, nil }
	m.t.Stop()
	m.start(func(cfg *Config) {
		cfg.Callee = c.callee
		if change != nil {
			change(cfg)
		}
	})
	c.client = NewClient(nil, m.keys, testtime.Patience)
	if m.inMemory {
		dialInMemory(c.client.transports)
	}
	c.client.SpeakFor(m.t)
	m.tb.Cleanup(c.client.Close)
	return c
}

func (m *calledMember) awaitCalls(to *calledMember) *caller {
	testtime.Until(m.tb, "the stream of calls", func() bool {
		return m.client.callerAt(to.url) != nil
	})
	return m.client.callerAt(to.url)
}

func (m *calledMember) renew(at *calledMember, id int64) int64 {
	ttls, err := m.client.Renew(m.tb.Context(), at.url, wire.Forwarder{ID: 9, Term: 5}, []int64{id})
	if !assert.NoError(m.tb, err) {
		return 0
	}
	return ttls[0] - id
}

func (m *calledMember) remove(id cluster.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removed[id] = true
}

// withCalls runs a test in virtual time, in which a has a stream of calls to b.
func withCalls(t *testing.T, f func(t *testing.T, a, b *calledMember)) {
	synctest.Test(t, func(t *testing.T) {
		a := takingCalls(newMemoryMember(t, 1, nil), nil)
		b := takingCalls(newMemoryMember(t, 2, nil), nil)
		connect(t, a.testMember, b.testMember)
		a.awaitCalls(b)
		f(t, a, b)
	})
}

func TestRenewalsAndReportsTravelOnTheStream(t *testing.T) {
	for name, secret := range map[string]bool{"plain": false, "secret": true} {
		t.Run(name, func(t *testing.T) {
			keys := testKeys(t)
			if !secret {
				keys = nil
			}
			a := takingCalls(newKeyedMember(t, 1, keys, nil), nil)
			b := takingCalls(newKeyedMember(t, 2, keys, nil), nil)
			connect(t, a.testMember, b.testMember)
			s := a.awaitCalls(b)

			// The stream has a limit on real time. So this test asks again after it.
			var callers sync.WaitGroup
			for first := range int64(50) {
				callers.Go(func() {
					ids := make([]int64, 1+first*(wire.MaxRenewals-1)/49)
					for i := range ids {
						ids[i] = 100 + first + int64(i)
					}
					ttls, err := s.renew(t.Context(), 5, ids)
					for err == errNoReply && a.client.callerAt(b.url) == s {
						ttls, err = s.renew(t.Context(), 5, ids)
					}
					assert.NoError(t, err)
					for i, ttl := range ttls {
						assert.Equal(t, ttlOnStream+ids[i], ttl)
					}
				})
			}
			callers.Wait()
		})
	}
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))
		require.Equal(t, wire.Forwarder{ID: 1, Term: 5}, b.callee.via, "the ID is the stream's")

		w, err := a.client.Witness(t.Context(), testCluster, b.self()) // b has no such page
		require.NoError(t, err)
		require.Equal(t, cluster.Progress{Member: 2, Term: 3}, w.Own)

		_, err = a.client.Renew(t.Context(), b.url, wire.Forwarder{}, []int64{refusedLease})
		require.ErrorContains(t, err, "not leader")
		require.Nil(t, b.forwarder.Load(), "a request has come")
	})
}

// lazyCallee gives the held answers in Work, as a host does in its round.
type lazyCallee struct{ testCallee }

func (c *lazyCallee) Work() {
	for _, answer := range c.takeHeld() {
		answer()
	}
}

func TestWorkFollowsEachCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := takingCalls(newMemoryMember(t, 1, nil), nil)
		b := takingCalls(newMemoryMember(t, 2, nil), func(c *Config) { c.Callee = &lazyCallee{} })
		connect(t, a.testMember, b.testMember)
		a.awaitCalls(b)
		for range 3 {
			require.EqualValues(t, ttlOnStream, a.renew(b, heldLease))
		}
	})
}

func TestTheReportOfAnotherMemberOnTheStreamDoesNotCount(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		b.callee.id = 3
		w, err := a.client.Witness(t.Context(), testCluster, b.self())
		require.NoError(t, err)
		require.Equal(t, cluster.Progress{Member: 2}, w.Own, "requests tell who is there")
	})
}

// Without keys, only the end of the stream keeps a removed member from calling.
func TestTheRemovalOfAMemberEndsItsStreamOfCalls(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		a.stop()
		stream := openCalls(t, b.testMember, "1").Body.(io.ReadWriter)
		b.t.SetPeers([]cluster.Member{b.self()})
		synctest.Wait()
		_, _ = stream.Write(callFrame{callWitness, 1, nil}.appendTo(nil)) // it may fail already
		_, err := newCallReader(stream).next()
		require.Error(t, err)
	})
}

func TestAMemberThatTakesNoCallsGetsRequests(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		b.stop() // the previous release comes back
		b = takingCalls(b.testMember, func(cfg *Config) { cfg.Callee = nil })
		b.listen(b.addr)
		connect(t, a.testMember, b.testMember)
		time.Sleep(time.Minute)
		require.EqualValues(t, ttlInRequest, a.renew(b, 1))
		require.Nil(t, a.client.callerAt(b.url))
	})
}

func TestARenewalWithoutAReplyGoesIntoARequest(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		began := time.Now()
		var first sync.WaitGroup
		first.Go(func() { assert.EqualValues(t, ttlInRequest, a.renew(b, heldLease)) })
		synctest.Wait()
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))
		require.Zero(t, time.Since(began), "it has waited for another renewal")
		first.Wait()
		require.Equal(t, callWithin, time.Since(began))

		// The late answer is not taken for that of the next call.
		late := b.callee.takeHeld()[0]
		ctx, cancel := context.WithTimeout(t.Context(), callWithin/2)
		defer cancel()
		time.AfterFunc(time.Millisecond, late)
		_, err := a.client.Renew(ctx, b.url, wire.Forwarder{}, []int64{heldLease})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))
		require.Empty(t, a.awaitCalls(b).open)
	})
}

func TestABrokenStreamOfCallsEndsItsWaitsAtOnce(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		var first sync.WaitGroup
		first.Go(func() { assert.EqualValues(t, ttlInRequest, a.renew(b, heldLease)) })
		synctest.Wait()
		began := time.Now()
		b.t.peer(1).callServer.Load().out.close()
		first.Wait()
		require.Zero(t, time.Since(began))

		// The first call of the next stream has the same number.
		late := b.callee.takeHeld()[0]
		time.Sleep(time.Second)
		a.awaitCalls(b)
		time.AfterFunc(time.Millisecond, late)
		require.EqualValues(t, ttlInRequest, a.renew(b, heldLease))
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))
	})
}

func TestARenewalDoesNotWaitBehindEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		a := takingCalls(newMemoryMember(t, 1, func(*raftpb.Message) { <-stuck }), nil)
		b := takingCalls(newMemoryMember(t, 2, func(*raftpb.Message) { <-stuck }), nil)
		defer close(stuck)
		connect(t, a.testMember, b.testMember)
		a.awaitCalls(b)
		b.t.Send(appMessages(2, 1, 20, 1, 1<<20))
		proposals := appMessages(1, 2, 20, 1, 1<<20)
		for _, m := range proposals {
			m.Type = raftpb.MsgProp.Enum()
		}
		a.t.Send(proposals)
		b.t.Send([]*raftpb.Message{beat(2, 1, 1)})
		synctest.Wait()
		began := time.Now()
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))
		require.Zero(t, time.Since(began))
	})
}

func TestWaitingCallsHaveBounds(t *testing.T) {
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		ids := make([]int64, wire.MaxRenewals)
		ids[0] = heldLease
		var callers sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		for range 20 {
			callers.Go(func() { _, _ = a.client.Renew(ctx, b.url, wire.Forwarder{}, ids) })
		}
		synctest.Wait()
		require.Len(t, b.callee.takeHeld(), maxOpenLeases/wire.MaxRenewals)
		cancel()
		callers.Wait()

		b.t.peer(1).callServer.Load().open.Store(maxServedCalls)
		_, err := a.client.Renew(t.Context(), b.url, wire.Forwarder{}, []int64{1})
		require.ErrorContains(t, err, "too many requests")
	})
	synctest.Test(t, func(t *testing.T) {
		near, unread := net.Pipe()
		raw := rawio.Wrap(near)
		w := &callWriter{conn: raw, raw: raw, spawn: func(f func()) bool {
			go f()
			return true
		}}
		for range 2 * maxUnsentCalls / maxCallBody {
			w.send(callFrame{body: make([]byte, maxCallBody)}, 0)
			synctest.Wait()
		}
		_, err := unread.Read(make([]byte, 1))
		require.Equal(t, io.EOF, err)
		require.LessOrEqual(t, len(w.unsent), maxUnsentCalls+callHead+maxCallBody)
	})
}

// openCalls asks for a stream of calls in the name of a member, without a signature.
func openCalls(t *testing.T, to *testMember, from string) *http.Response {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
		to.url+pathStream+nameCalls+"/"+from, nil)
	require.NoError(t, err)
	req.Header = http.Header{headerFrom: {from}, headerTo: {to.id.String()},
		headerCluster: {testCluster.String()}, headerVersion: {"3.7.3"},
		headerMinVersion: {"3.0.0"}, "Connection": {"Upgrade"}, "Upgrade": {callsProtocol}}
	resp, err := (&http.Transport{DialContext: memnet.DialContext}).RoundTrip(req)
	require.NoError(t, err)
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

func TestOnlyAnAdmittedMemberMayCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signing := func(id cluster.ID) *calledMember {
			m := newMemoryMember(t, id, nil)
			return takingCalls(m, func(cfg *Config) {
				cfg.Keyring = admission.New(admission.Config{Cluster: testCluster, Member: id,
					Removed: m.Removed, Save: func(admission.Stored) error { return nil }})
			})
		}
		a, b, etcd := signing(1), signing(2), newMemoryMember(t, 3, nil)
		connect(t, a.testMember, b.testMember, etcd)
		question := callFrame{callRenew, 1, encodeRenewals(1, []int64{1})}.appendTo(nil)
		replies := func(stream io.ReadWriter) bool {
			_, _ = stream.Write(question)
			_, err := newCallReader(stream).next()
			return err == nil
		}

		time.Sleep(time.Second)
		stranger := openCalls(t, b.testMember, "1").Body.(io.ReadWriter)
		require.True(t, replies(stranger), "beside an etcd, the port is open")
		b.t.cfg.Keyring.SetMembers([]cluster.Member{b.self()})
		require.False(t, replies(stranger), "the port has closed")

		a.remove(3)
		b.remove(3)
		connect(t, a.testMember, b.testMember)
		time.Sleep(2 * probeEvery)
		require.Equal(t, http.StatusUnauthorized, openCalls(t, b.testMember, "1").StatusCode)
		s := a.awaitCalls(b)
		require.EqualValues(t, ttlOnStream, a.renew(b, 1))

		b.remove(1)
		_, err := s.renew(t.Context(), 1, []int64{1})
		require.Equal(t, errNoReply, err)
	})
}

// readCallFixture returns the bytes of each side of a stream in the fixture.
func readCallFixture(tb testing.TB) (questions, replies []byte) {
	text, err := os.ReadFile("testdata/calls1.txt")
	require.NoError(tb, err)
	for line := range strings.Lines(string(text)) {
		side, digits, _ := strings.Cut(line, " ")
		if side != ">" && side != "<" {
			continue
		}
		b, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
		require.NoError(tb, err)
		if side == ">" {
			questions = append(questions, b...)
		} else {
			replies = append(replies, b...)
		}
	}
	return questions, replies
}

func TestTheFramesOfCallsStayAsTheyAre(t *testing.T) {
	questions, replies := readCallFixture(t)
	withCalls(t, func(t *testing.T, a, b *calledMember) {
		a.stop()
		stream := openCalls(t, b.testMember, "1").Body.(io.ReadWriter)
		_, err := stream.Write(questions)
		require.NoError(t, err)
		got := make([]byte, len(replies))
		_, err = io.ReadFull(stream, got)
		require.NoError(t, err)
		require.Equal(t, hex.Dump(replies), hex.Dump(got))
	})
	first := callFrame{callRenew, 1, encodeRenewals(17, []int64{5, 6})}.appendTo(nil)
	require.Equal(t, questions[:len(first)], first)
}

// FuzzCalls gives arbitrary bytes to both sides of a stream of calls. Each question gets one reply,
// however the bytes are divided.
func FuzzCalls(f *testing.F) {
	questions, replies := readCallFixture(f)
	f.Add(questions)
	f.Add(replies)
	f.Add(bytes.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, b []byte) {
		defer fuzz.LimitAllocation(t, 32<<20)()
		var numbers []uint64
		var again []byte
		for frames := newCallReader(iotest.OneByteReader(bytes.NewReader(b))); ; {
			frame, err := frames.next()
			if err != nil {
				break
			}
			numbers, again = append(numbers, frame.number), frame.appendTo(again)
		}
		require.True(t, bytes.HasPrefix(b, again))

		callee, written := &testCallee{id: 2}, new(bytes.Buffer)
		idle, _ := net.Pipe()
		s := &callServer{p: &peer{t: &Transport{cfg: Config{Callee: callee}}, id: 1},
			out: callWriter{conn: written, raw: rawio.Wrap(idle), spawn: func(f func()) bool {
				f()
				return true
			}}}
		require.Error(t, s.read(bytes.NewReader(b)))
		for _, answer := range callee.takeHeld() {
			answer()
		}
		var replied []uint64
		for frames := newCallReader(written); ; {
			frame, err := frames.next()
			if err != nil {
				break
			}
			replied = append(replied, frame.number)
		}
		require.ElementsMatch(t, numbers, replied)

		c := &caller{open: map[uint64]chan callFrame{1: make(chan callFrame, 1)}}
		require.Error(t, c.read(newCallReader(bytes.NewReader(b))))
	})
}
