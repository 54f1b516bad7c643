//go:build e2e

package security

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var strict = flag.Bool("strict", false,
	"check the times of TestAttacksOnMemory after each attack; it needs a quiet machine")

// prey is one member with users and without TLS, and a client that it must serve all the time.
type prey struct {
	*process.Member
	t    *testing.T
	root *clientv3.Client
}

func newPrey(t *testing.T, flags ...string) *prey {
	m := process.NewMember(t, "a", append([]string{"--bcrypt-cost", "4"}, flags...)...)
	m.Start("--initial-cluster", "a="+m.PeerURL())
	p := &prey{Member: m, t: t}
	dial := func(name, password string) *clientv3.Client {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{m.URL()}, Username: name,
			Password: password, DialTimeout: testtime.Patience, Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	c, ctx := dial("", ""), testtime.Context(t)
	for _, name := range []string{"root", "eve"} {
		_, err := c.UserAdd(ctx, name, rootPassword)
		require.NoError(t, err)
	}
	_, err := c.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
	p.root = dial("root", rootPassword)
	return p
}

// status returns a value of the process from /proc, in kilobytes.
func (p *prey) status(name string) int {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	require.NoError(p.t, err)
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, name+":"); ok {
			n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(rest), " kB"))
			require.NoError(p.t, err)
			return n
		}
	}
	p.t.Fatalf("no %s in %s", name, b)
	return 0
}

// suffers runs an attack while another client works, and returns the highest memory use of the
// member, in MiB, and the times of that client's puts.
func (p *prey) suffers(attack func()) (peak int, puts []time.Duration) {
	p.t.Helper()
	// reset the highest value
	require.NoError(p.t, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.Cmd.Process.Pid),
		[]byte("5"), 0))
	quit, done := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
			began := time.Now()
			_, err := p.root.Put(ctx, "work", "x")
			cancel()
			puts = append(puts, time.Since(began))
			if err != nil {
				done <- fmt.Errorf("call %d: %w", len(puts), err)
				return
			}
			select {
			case <-quit:
				done <- nil
				return
			default:
			}
		}
	}()
	attack()
	close(quit)
	require.NoError(p.t, <-done, "another client is served during the attack")
	return p.status("VmHWM") >> 10, puts
}

func percentile(times []time.Duration, n int) time.Duration {
	if len(times) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(times))[(len(times)*n+99)/100-1]
}

// resident returns the memory of the member without its program, in MiB.
func (p *prey) resident() int { return p.status("RssAnon") >> 10 }

// inUse collects the garbage of the member, and returns the size of its heap and stacks in MiB.
func (p *prey) inUse() int {
	a := (&house{Member: p.Member}).ask(p.t, "Basic "+basic("root", rootPassword), "GET",
		"/debug/pprof/heap?gc=1&debug=1", "")
	total := 0
	for _, name := range []string{"HeapAlloc", "Stack"} {
		_, rest, _ := strings.Cut(a.body, "\n# "+name+" = ")
		var n int
		_, err := fmt.Sscan(rest, &n)
		require.NoError(p.t, err, a.body)
		total += n
	}
	return total >> 20
}

// recovers waits until a measure of the member's memory has fallen to the given MiB.
func (p *prey) recovers(memory func() int, most int) (took time.Duration) {
	p.t.Helper()
	began := time.Now()
	testtime.UntilNoError(p.t, "less memory", func() error {
		if n := memory(); n > most {
			return fmt.Errorf("the member keeps %d MiB", n)
		}
		return nil
	})
	took = time.Since(began)
	p.t.Logf("back at %d MiB after %v", memory(), took.Round(time.Millisecond))
	return took
}

// h2 is an HTTP/2 connection. The test writes its frames.
type h2 struct {
	net.Conn
	*http2.Framer
	gone chan struct{} // closed when the server has closed it
	refs atomic.Int64  // streams that the server has refused or reset
}

func (p *prey) h2(settings ...http2.Setting) *h2 {
	c, err := net.Dial("tcp", p.Client)
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testtime.Patience))
	h := &h2{Conn: c, Framer: http2.NewFramer(c, c), gone: make(chan struct{})}
	h.AllowIllegalWrites = true
	_, _ = io.WriteString(c, http2.ClientPreface)
	_ = h.WriteSettings(settings...)
	go func() {
		defer close(h.gone)
		for {
			f, err := h.ReadFrame()
			if err != nil {
				return
			}
			if f.Header().Type == http2.FrameRSTStream || f.Header().Type == http2.FrameHeaders {
				h.refs.Add(1)
			}
		}
	}()
	return h
}

func fields(pairs ...string) []byte {
	var b bytes.Buffer
	e := hpack.NewEncoder(&b)
	e.SetMaxDynamicTableSize(0)
	for i := 0; i < len(pairs); i += 2 {
		_ = e.WriteField(hpack.HeaderField{Name: pairs[i], Value: pairs[i+1]})
	}
	return b.Bytes()
}

func callOf(method string, more ...string) []byte {
	return fields(append([]string{":method", "POST", ":scheme", "http", ":path", method,
		":authority", "127.0.0.1", "content-type", "application/grpc", "te", "trailers"},
		more...)...)
}

func (h *h2) begin(id int, block []byte, end bool) error {
	return h.WriteHeaders(http2.HeadersFrameParam{StreamID: uint32(id), BlockFragment: block,
		EndHeaders: true, EndStream: end})
}

// body sends a message of the given length, or the first part of it.
func (h *h2) body(id int, length int, b []byte) error {
	b = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(length)), b...)
	for len(b) > 0 {
		n := min(len(b), 16<<10)
		if err := h.WriteData(uint32(id), false, b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// ask sends a complete message and waits for the response.
func (p *prey) ask(method string, b []byte) error {
	h := p.h2()
	defer h.Close()
	_ = errors.Join(h.begin(1, callOf(method), false), h.body(1, len(b), b),
		h.WriteData(1, true, nil))
	return h.awaitRefusals(1)
}

// refused waits until the server has ended n streams.
func (h *h2) refused(n int64) error {
	if h.awaitRefusals(n) != nil {
		return fmt.Errorf("only %d streams are refused, not %d", h.refs.Load(), n)
	}
	return nil
}

// closed waits until the server has closed the connection.
func (h *h2) closed() error {
	select {
	case <-h.gone:
		return nil
	case <-time.After(testtime.Patience):
		return errors.New("the connection is still open")
	}
}

// raid is an attack on the memory or the processors of a member. An error means that the attack was
// successful.
type raid struct {
	name string
	most int // maximum memory of the member in MiB
	run  func(p *prey) error
}

// usual is the memory that a member may use under attack, in MiB. All requests share 128 MiB. The
// decoded requests need the same again. On a busy machine, both may double before the garbage
// collector frees them. The member itself needs less than 128 MiB. Without these limits, the
// attacks use 1100 to 4400 MiB.
const usual = 5 * 128

func (h *h2) until(what string, one func(i int) error) error {
	for i := range 2_000_000 {
		if one(i) != nil {
			return nil
		}
	}
	return fmt.Errorf("%s never end", what)
}

func raids() []raid {
	rangeCall := callOf(pb.KV_Range_FullMethodName)
	flood := func(name string, one func(h *h2, i int) error) raid {
		return raid{name, usual, func(p *prey) error {
			h := p.h2()
			return h.until(name, func(i int) error { return one(h, i) })
		}}
	}
	return []raid{
		{"streams that are reset at once", usual, func(p *prey) error {
			h := p.h2()
			return h.until("resets", func(i int) error {
				return errors.Join(h.begin(1+2*i, rangeCall, false), h.WriteRSTStream(uint32(1+2*i),
					http2.ErrCodeCancel))
			})
		}},
		{"streams that the server is made to reset", usual, func(p *prey) error {
			h := p.h2()
			return h.until("resets", func(i int) error {
				id := 1 + 2*i
				return errors.Join(h.begin(id, rangeCall, false), h.WriteWindowUpdate(uint32(id),
					1<<31-1), h.WriteWindowUpdate(uint32(id), 1<<31-1))
			})
		}},
		{"headers that unpack to much more", usual, func(p *prey) error {
			h := p.h2()
			var b bytes.Buffer
			e := hpack.NewEncoder(&b)
			big := hpack.HeaderField{Name: "x", Value: strings.Repeat("y", 4000)}
			_ = e.WriteField(big)
			for range 16_000 {
				_ = e.WriteField(big)
			}
			block := append(callOf(pb.KV_Range_FullMethodName), b.Bytes()[:16_000]...)
			for i := range 1000 {
				if h.begin(1+2*i, block, true) != nil {
					return nil
				}
			}
			if err := h.awaitRefusals(1000); err != nil {
				return fmt.Errorf("only %d of 1000 streams are refused", h.refs.Load())
			}
			return nil
		}},
		flood("pings", func(h *h2, _ int) error { return h.WritePing(false, [8]byte{}) }),
		flood("settings", func(h *h2, _ int) error { return h.WriteSettings() }),
		flood("priorities", func(h *h2, i int) error {
			return h.WritePriority(uint32(1+i%9),
				http2.PriorityParam{StreamDep: uint32(1 + (i+1)%9)})
		}),
		flood("resets of nothing", func(h *h2, _ int) error {
			return h.WriteRSTStream(1, http2.ErrCodeCancel)
		}),
		flood("unknown frames", func(h *h2, i int) error {
			return h.WriteRawFrame(http2.FrameType(0xa+i%6), 0, 0, []byte("x"))
		}),
		flood("windows of one byte", func(h *h2, _ int) error { return h.WriteWindowUpdate(0, 1) }),
		flood("empty data", func(h *h2, i int) error {
			if i == 0 {
				return h.begin(1, rangeCall, false)
			}
			return h.WriteData(1, false, nil)
		}),
		flood("padding alone", func(h *h2, i int) error {
			if i == 0 {
				return h.begin(1, rangeCall, false)
			}
			return h.WriteDataPadded(1, false, nil, make([]byte, 255))
		}),
		flood("ends of a stream that has ended", func(h *h2, i int) error {
			if i == 0 {
				return h.begin(1, rangeCall, false)
			}
			return h.WriteData(1, true, nil)
		}),
		flood("messages in single bytes", func(h *h2, i int) error {
			if i == 0 {
				return errors.Join(h.begin(1, rangeCall, false), h.body(1, 1<<20, nil))
			}
			return h.WriteData(1, false, []byte{0})
		}),
		{"thousands of settings", usual, func(p *prey) error {
			h := p.h2()
			_ = h.WriteSettings(make([]http2.Setting, 2500)...)
			return h.closed()
		}},
		{"watches that nobody may have", usual, func(p *prey) error {
			create, err := proto.Marshal(
				&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
					CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}})
			if err != nil {
				return err
			}
			h := p.h2()
			for i := range 50_000 {
				if errors.Join(h.begin(1+2*i, callOf(pb.Watch_Watch_FullMethodName), false),
					h.body(1+2*i, len(create), create)) != nil {
					return nil
				}
			}
			return h.awaitRefusals(50_000)
		}},
		{"windows that cannot be", usual, func(p *prey) error {
			return p.h2(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1<<32 - 1}).closed()
		}},
		{"a header whose name is longer than its frame", usual, func(p *prey) error {
			h := p.h2()
			_ = h.begin(1, append(callOf(pb.KV_Range_FullMethodName), 0x40, 0x7f, 0xff, 0xff, 0xff,
				0xff, 0x07), false)
			return h.closed()
		}},
		{"frames of unknown kinds, and a call", usual, func(p *prey) error { // the server ignores such frames
			h := p.h2()
			for kind := range 6 {
				_ = h.WriteRawFrame(http2.FrameType(0xa+kind), 0xff, 1, []byte("x"))
			}
			_ = errors.Join(h.begin(1, rangeCall, false), h.body(1, 2, []byte{0x0a, 0}),
				h.WriteData(1, true, nil))
			return h.awaitRefusals(1)
		}},
		{"a length of 4 GB", usual, func(p *prey) error {
			h := p.h2()
			for i := range 1000 {
				_ = h.begin(1+2*i, rangeCall, false)
				_ = h.body(1+2*i, 1<<32-1, make([]byte, 1000))
			}
			if err := h.awaitRefusals(1000); err != nil {
				return fmt.Errorf("only %d of 1000 streams are refused", h.refs.Load())
			}
			return nil
		}},
		{"messages that do not end", usual, func(p *prey) error {
			h := p.h2()
			part := make([]byte, 1_900_000)
			for i := range 200 {
				if err := errors.Join(h.begin(1+2*i, rangeCall, false),
					h.body(1+2*i, len(part)+1, part)); err != nil {
					return err
				}
			}
			return h.refused(100)
		}},
		{"whole messages that the server cannot handle yet", usual, func(p *prey) error {
			h := p.h2()
			all := make([]byte, 1_900_000)
			for i := range 200 {
				if err := errors.Join(h.begin(1+2*i, rangeCall, false),
					h.body(1+2*i, len(all), all)); err != nil {
					return err
				}
			}
			return h.refused(100)
		}},
		{"messages that take all memory and do not use it", usual, func(p *prey) error {
			for range 4 {
				h := p.h2()
				for i := range 16 {
					_ = errors.Join(h.begin(1+2*i, rangeCall, false), h.body(1+2*i, 2<<20-5, nil))
				}
				_ = h.begin(99, rangeCall, true) // its answer shows that the others have arrived
				if err := h.refused(1); err != nil {
					return err
				}
			}
			_, err := p.root.Put(testtime.Context(p.t), "work", strings.Repeat("x", 1<<20))
			return err
		}},
		{"streams without a message", usual, func(p *prey) error {
			h := p.h2()
			for i := range 20_000 {
				if err := h.begin(1+2*i, rangeCall, false); err != nil {
					return err
				}
			}
			return h.refused(20_000 - 16_384)
		}},
		{"paths without a slash", usual, func(p *prey) error {
			h := p.h2()
			_ = errors.Join(h.begin(1, callOf("etcdserverpb.KV/Range"), false),
				h.body(1, 2, []byte{0x0a, 0}))
			return h.awaitRefusals(1)
		}},
		{"two hosts, capitals, connection headers", usual, func(p *prey) error {
			for _, more := range [][]string{{":authority", "b"}, {"Host", "b"},
				{"connection", "close"}, {"X-Y", "z"}, {"x", "a\r\nb"}} {
				h := p.h2()
				_ = errors.Join(h.begin(1, callOf(pb.KV_Range_FullMethodName, more...), false),
					h.body(1, 2, []byte{0x0a, 0}))
				if err := h.awaitRefusals(1); err != nil {
					return fmt.Errorf("%q: %w", more, err)
				}
			}
			return nil
		}},
		{"txns of a million comparisons", usual, func(p *prey) error {
			return many(50, func() error {
				return p.ask(pb.KV_Txn_FullMethodName, bytes.Repeat([]byte{0x0a, 0}, 990_000))
			})
		}},
		{"txns of a million comparisons in txns", usual, func(p *prey) error {
			// several times 64 transactions of 64 transactions of 64 comparisons
			inner := bytes.Repeat([]byte{0x0a, 0}, 64)
			for range 2 {
				op := protowire.AppendBytes(protowire.AppendTag(nil, 4, protowire.BytesType), inner)
				inner = bytes.Repeat(protowire.AppendBytes(protowire.AppendTag(nil, 2,
					protowire.BytesType), op), 32)
			}
			return many(50, func() error { return p.ask(pb.KV_Txn_FullMethodName, inner) })
		}},
		{"members with a million URLs", usual, func(p *prey) error {
			return many(50, func() error {
				return p.ask(pb.Cluster_MemberAdd_FullMethodName, bytes.Repeat([]byte{0x12, 0},
					990_000))
			})
		}},
		{"txns of a million comparisons as JSON", usual, func(p *prey) error {
			body := `{"compare":[{}` + strings.Repeat(",{}", 900_000) + `]}`
			login, err := p.root.Authenticate(testtime.Context(p.t), "root", rootPassword)
			if err != nil {
				return err
			}
			return many(10, func() error {
				for token, want := range map[string]string{"": "user name is empty",
					login.Token: "too many operations in txn request"} {
					a := (&house{Member: p.Member}).ask(p.t, token, "POST", "/v3/kv/txn", body)
					if !strings.Contains(a.body, want) {
						return fmt.Errorf("%d %s", a.status, a.body)
					}
				}
				return nil
			})
		}},
		{"WebSocket frames that do not end", usual, func(p *prey) error {
			return many(200, func() error {
				c, err := net.Dial("tcp", p.Client)
				if err != nil {
					return err
				}
				defer c.Close()
				_, _ = fmt.Fprintf(c, "GET /v3/watch HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
					"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n", p.Client)
				// real time: the write need not succeed
				_ = c.SetWriteDeadline(time.Now().Add(5 * time.Second))
				// the frame claims to have 4,000,000 bytes
				_, _ = c.Write(append([]byte{0x81, 0xff, 0, 0, 0, 0, 0, 0x3d, 0x09, 0, 0, 0, 0, 0},
					make([]byte, 3_900_000)...))
				return nil
			})
		}},
		{"headers that do not end", usual, func(p *prey) error {
			return many(200, func() error {
				c, err := net.Dial("tcp", p.Client)
				if err != nil {
					return err
				}
				defer c.Close()
				_, _ = fmt.Fprintf(c, "GET /version HTTP/1.1\r\nHost: %s\r\nX: ", p.Client)
				_, _ = c.Write(bytes.Repeat([]byte("x"), 900_000))
				if awaitClose(c) == nil {
					return errors.New("the connection is still open")
				}
				return nil
			})
		}},
		{"logins under long names", usual, func(p *prey) error {
			var n atomic.Int64
			return many(150, func() error {
				name := bytes.Repeat([]byte{'a' + byte(n.Add(1)%26)}, 1_400_000+int(n.Load()))
				login := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType),
					name)
				_ = p.ask(pb.Auth_Authenticate_FullMethodName, login) // refused, or told to wait
				return nil
			})
		}},
		{"forms that do not end", usual, func(p *prey) error {
			return many(40, func() error {
				c, err := net.Dial("tcp", p.Client)
				if err != nil {
					return err
				}
				defer c.Close()
				_, _ = fmt.Fprintf(c, "PUT /v2/keys/x HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 10000000\r\n\r\n", p.Client)
				_, _ = c.Write(make([]byte, 9_000_000))
				if awaitClose(c) == nil {
					return errors.New("the connection is still open")
				}
				return nil
			})
		}},
		// The responses share 256 MiB, and some hundreds of them are encoded. This attack is the
		// last one: Go returns memory slowly, so it would count for the next attacks too.
		{"answers that nobody reads", 900, func(p *prey) error {
			ctx := testtime.Context(p.t)
			for i := range 100 {
				var ops []clientv3.Op
				for j := range 100 {
					ops = append(ops, clientv3.OpPut(fmt.Sprintf("read/%03d/%03d", i, j),
						strings.Repeat("x", 1000)))
				}
				if _, err := p.root.Txn(ctx).Then(ops...).Commit(); err != nil {
					return err
				}
			}
			login, err := p.root.Authenticate(ctx, "root", rootPassword)
			if err != nil {
				return err
			}
			h := p.h2(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
			all, err := proto.Marshal(&pb.RangeRequest{Key: []byte("read/"),
				RangeEnd: []byte("read0")})
			if err != nil {
				return err
			}
			for i := range 300 {
				id := 1 + 2*i
				if errors.Join(h.begin(id, callOf(pb.KV_Range_FullMethodName, "token", login.Token),
					false), h.body(id, len(all), all), h.WriteData(uint32(id), true, nil)) != nil {
					return nil
				}
			}
			// Other calls wait for the memory.
			if err := h.awaitRefusals(300); err != nil {
				return err
			}
			select {
			case <-h.gone:
				return errors.New("the member has closed the connection")
			default:
				return nil
			}
		}},
	}
}

// crowds are the raids that send megabytes on 10 to 200 connections at once. They keep all
// processors busy, also those of the test. So they do not meet the strict limit for other clients.
var crowds = []string{"txns of a million comparisons", "txns of a million comparisons in txns",
	"members with a million URLs", "txns of a million comparisons as JSON",
	"WebSocket frames that do not end", "headers that do not end", "logins under long names",
	"forms that do not end"}

// many runs f n times at once, and returns one of the errors.
func many(n int, f func() error) error {
	var wg sync.WaitGroup
	errs := make(chan error, n)
	for range n {
		wg.Go(func() { errs <- f() })
	}
	wg.Wait()
	close(errs)
	for err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// TestAttacksOnMemory: a client without credentials tries to use as much memory as possible, in all
// ways that are known for HTTP/2 servers, and some more. The member must stay within its limits,
// serve another client in the meantime, and return the memory afterwards.
func TestAttacksOnMemory(t *testing.T) {
	t.Parallel()
	p := newPrey(t, "--enable-pprof")
	var all []time.Duration
	for _, r := range raids() {
		t.Run(r.name, func(t *testing.T) {
			p.t = t
			began := time.Now()
			took, puts := p.suffers(func() {
				if err := r.run(p); err != nil {
					t.Error(err)
				}
			})
			all = append(all, puts...)
			t.Logf("%d MiB, %v; %d puts, p99 %v, slowest %v", took,
				time.Since(began).Round(time.Millisecond), len(puts), percentile(puts, 99),
				slices.Max(puts))
			require.LessOrEqual(t, took, r.most, "MiB")
			if *strict && !slices.Contains(crowds, r.name) {
				require.Less(t, percentile(puts, 99), 50*time.Millisecond, "p99 of the puts")
			}
		})
		if p.t = t; *strict { // the connections of the attack are closed now
			require.Less(t, p.recovers(p.resident, 128), 10*time.Second)
		}
	}
	t.Logf("%d puts, p99 %v", len(all), percentile(all, 99))
	if *strict {
		require.Less(t, percentile(all, 99), 2*time.Second, "p99 of all puts")
	}
	p.recovers(p.inUse, 96) // with the keys that the test has written
	require.NotContains(t, p.Out.String(), "panic")
}

func (h *h2) awaitRefusals(n int64) error {
	return testtime.Poll(context.Background(), func() error {
		if got := h.refs.Load(); got < n {
			return fmt.Errorf("%d of %d refusals", got, n)
		}
		return nil
	})
}
