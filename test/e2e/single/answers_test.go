//go:build e2e && linux

package single

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/testtime"
)

// megabytes returns a value of the process from /proc, in megabytes.
func (p server) megabytes(what string) int {
	p.T.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	require.NoError(p.T, err)
	for l := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(l, what+":"); ok {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			require.NoError(p.T, err)
			return n >> 10
		}
	}
	p.T.Fatalf("/proc has no value %s", what)
	return 0
}

// forgetPeak resets VmHWM, the highest memory use.
func (p server) forgetPeak() {
	p.T.Helper()
	require.NoError(p.T, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.Cmd.Process.Pid),
		[]byte("5"), 0))
}

// fillMB writes values of the given size until there are the given number of megabytes.
func fillMB(t *testing.T, c *clientv3.Client, prefix string, megabytes, size int) {
	value := strings.Repeat("v", size)
	each := max(1, min(128, (1<<20)/size))
	var ops []clientv3.Op
	for i := range megabytes << 20 / size {
		ops = append(ops, clientv3.OpPut(fmt.Sprintf("%s%08d", prefix, i), value))
		if len(ops) == each {
			_, err := c.Txn(context.Background()).Then(ops...).Commit()
			require.NoError(t, err)
			ops = nil
		}
	}
	_, err := c.Txn(context.Background()).Then(ops...).Commit()
	require.NoError(t, err)
}

// reader returns a transport with a connection of its own. The tests discard the responses, so that
// only the server keeps them in memory.
func reader() *http.Transport {
	plain := new(http.Protocols)
	plain.SetUnencryptedHTTP2(true)
	return &http.Transport{DisableCompression: true, Protocols: plain}
}

func frame(t *testing.T, m proto.Message) []byte {
	body, err := proto.Marshal(m)
	require.NoError(t, err)
	n := len(body)
	return append([]byte{0, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}, body...)
}

// call begins a call. The body of the response has its data.
func (p server) call(ctx context.Context, from http.RoundTripper, method string, body []byte) (
	*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.URL()+method,
		bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/grpc")
	r.Header.Set("TE", "trailers")
	return from.RoundTrip(r)
}

// If clients request many large responses at once, the server sends only as many at the same time
// as fit into its budget. The others wait, and all clients get their response.
func TestLargeAnswersTakeTurns(t *testing.T) {
	t.Parallel()
	data, readers, most := 32, 40, 700
	if *long {
		data, readers, most = 100, 100, 1100
	}
	p := start(t, "--quota-backend-bytes=4294967296")
	c := p.Connect()
	fillMB(t, c, "k", data, 1000)
	q := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	then := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}}
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for name, ask := range map[string]func(ctx context.Context) (*http.Response, error){
		"range": func(ctx context.Context) (*http.Response, error) {
			return p.call(ctx, reader(), pb.KV_Range_FullMethodName, frame(t, q))
		},
		"txn": func(ctx context.Context) (*http.Response, error) {
			return p.call(ctx, reader(), pb.KV_Txn_FullMethodName, frame(t, then))
		},
		"stream": func(ctx context.Context) (*http.Response, error) {
			return p.call(ctx, reader(), pb.KV_RangeStream_FullMethodName, frame(t, q))
		},
		"json": func(ctx context.Context) (*http.Response, error) {
			r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.URL()+"/v3/kv/range",
				strings.NewReader(`{"key":"`+b64("k")+`","range_end":"`+b64("l")+`"}`))
			if err != nil {
				return nil, err
			}
			return (&http.Transport{}).RoundTrip(r)
		},
	} {
		n := readers
		if name == "json" && !*long {
			n /= 4 // otherwise the test takes long
		}
		ctx, cancel := context.WithCancel(t.Context())
		began := time.Now()
		p.forgetPeak()
		before := p.megabytes("VmRSS")
		var wg sync.WaitGroup
		var got atomic.Int64
		for range n {
			wg.Go(func() {
				resp, err := ask(ctx)
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Body.Close()
				n, err := io.Copy(io.Discard, resp.Body)
				if err != nil {
					t.Error(err)
				}
				got.Add(n)
				if s := resp.Trailer.Get("Grpc-Status"); s != "0" && name != "json" {
					t.Errorf("status %q, headers %v", s, resp.Header)
				}
			})
		}
		wg.Wait()
		cancel()
		peak := p.megabytes("VmHWM")
		t.Logf("%s: %d readers of %d MB each took %v; the server held %d MB before and %d MB at most", name, n, data, time.Since(began).Round(time.Millisecond),
			before, peak)
		require.Greater(t, got.Load(), int64(n)*int64(data)<<20)
		require.Less(t, peak, most, name)
	}
	p.Stop()
}

// A client that requests large responses and does not read them delays others only for a while.
// Then the server ends its call, or its connection.
func TestClientsThatDoNotReadAreDisconnected(t *testing.T) {
	t.Parallel()
	p := start(t)
	fillMB(t, p.Connect(), "k", 40, 1000)
	body := frame(t, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
	ctx := testtime.Context(t)
	stalled := make(chan io.ReadCloser, 20)
	for range 8 { // more than the budget allows, so some of them wait
		go func() {
			if resp, err := p.call(ctx, reader(), pb.KV_Range_FullMethodName, body); err == nil {
				stalled <- resp.Body
			}
		}()
	}
	for range 5 {
		<-stalled
	}
	resp, err := p.call(ctx, reader(), pb.KV_Range_FullMethodName, body)
	require.NoError(t, err)
	n, err := io.Copy(io.Discard, resp.Body)
	require.NoError(t, err)
	require.Greater(t, n, int64(40<<20))
	require.Equal(t, "0", resp.Trailer.Get("Grpc-Status"))
	fill(t, p.Connect(), 1) // small responses never wait
	p.Stop()
}

// The server sends the listing of a large v2 directory in parts. The result is the same as in one
// part.
func TestLargeListingsAreStreamed(t *testing.T) {
	t.Parallel()
	const dirs, each, size, readers = 30, 20, 60 << 10, 30
	p := start(t)
	put := func(path, value string) {
		r, err := http.NewRequest(http.MethodPut, p.URL()+"/v2/keys"+path,
			strings.NewReader("value="+value))
		require.NoError(t, err)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		require.Equal(t, 201, resp.StatusCode)
	}
	for d := range dirs {
		for i := range each {
			put(fmt.Sprintf("/list/%02d/%02d", d, i), strings.Repeat("v", size))
		}
		put(fmt.Sprintf("/list/%02d-hidden/_only", d), "x")
	}
	type node struct {
		Key, Value string
		Dir        bool
		Nodes      []node
	}
	for _, header := range []string{"", "X-Else"} { // served by package http1, and by net/http
		p.forgetPeak()
		before := p.megabytes("VmRSS")
		var wg sync.WaitGroup
		for i := range readers {
			wg.Go(func() {
				r, err := http.NewRequest(http.MethodGet, p.URL()+"/v2/keys/list?recursive=true", nil)
				if err != nil {
					t.Error(err)
					return
				}
				if header != "" {
					r.Header.Set(header, "1")
				}
				resp, err := (&http.Transport{DisableCompression: header == ""}).RoundTrip(r)
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Body.Close()
				if i > 0 {
					if n, err := io.Copy(io.Discard, resp.Body); err != nil || n < dirs*each*size {
						t.Error(n, err)
					}
					return
				}
				var a struct{ Node node }
				if err := json.NewDecoder(resp.Body).Decode(&a); err != nil {
					t.Error(err)
					return
				}
				if len(a.Node.Nodes) != 2*dirs {
					t.Errorf("%d directories", len(a.Node.Nodes))
				}
				for d, dir := range a.Node.Nodes {
					if want := each * (1 - d%2); len(dir.Nodes) != want || !dir.Dir {
						t.Errorf("%s has %d keys", dir.Key, len(dir.Nodes))
					}
					for i, n := range dir.Nodes {
						if n.Key != fmt.Sprintf("/list/%02d/%02d", d/2, i) || len(n.Value) != size {
							t.Errorf("%s of %d bytes", n.Key, len(n.Value))
						}
					}
				}
			})
		}
		wg.Wait()
		peak := p.megabytes("VmHWM")
		t.Logf("%d readers of %d MB: the server used %d MB before and %d MB at most", readers, dirs*each*size>>20, before, peak)
		require.Less(t, peak, before+200)
	}
	p.Stop()
}
