//go:build e2e && linux

package single

import (
	"bufio"
	"bytes"
	"context"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var allLoads = flag.Bool("memory.all", false, "run all rows of TestMemoryLimit")

const (
	limitMiB    = 256
	loadCallers = 50
)

// coreCounts are the values of GOMAXPROCS that cairn wants on 2, 64 and 192 cores.
var coreCounts = []int{3, 65, 193}

// load is a request that all callers send at once.
type load struct {
	endpoint string // from access.Methods, access.Routes or access.OpenPeerPages
	name     string
	request  string // "METHOD URL" for HTTP, "WEBSOCKET URL", "PEER URL", or "" for gRPC
	body     func() []byte
	outcome
}

// outcome says how the callers of a load behave, and what they get.
type outcome struct {
	may       string // a regular expression for the errors that callers may get
	must      string // the same, if each caller must get one
	read      int    // a caller leaves a stream after so many bytes
	repeat    int    // a caller sends the body so many more times
	anonymous bool
	spoils    bool // the next load needs the data anew
	always    bool // it also runs without -memory.all
}

func (l load) title() string {
	name := strings.NewReplacer("/", " ", "*", "any").Replace(l.endpoint + " " + l.name)
	return strings.Join(strings.Fields(name), " ")
}

// cores returns the one count with which the load runs, because all three would take too long. The
// title chooses it, so that a new load moves no other one.
func (l load) cores() int {
	return coreCounts[crc32.ChecksumIEEE([]byte(l.title()))%uint32(len(coreCounts))]
}

func TestEveryEndpointHasALoad(t *testing.T) {
	var have []string
	for _, l := range loads() {
		have = append(have, l.endpoint)
	}
	slices.Sort(have)
	want := slices.AppendSeq(access.Routes(), maps.Keys(access.Methods))
	for _, path := range access.OpenPeerPages() {
		want = append(want, "PEER "+path)
	}
	require.ElementsMatch(t, want, slices.Compact(have),
		"add the worst input of the endpoint to memory_loads_test.go")
}

func TestMemoryLimit(t *testing.T) {
	t.Run("crowds", runCrowds)
	t.Run("loads", runLoads)
}

// The member has more values than its memory holds. The loads run one after the other, so each one
// also finds the garbage and the caches of the earlier ones.
func runLoads(t *testing.T) {
	m := process.StartSingle(t, "--memory-limit", fmt.Sprint(limitMiB, "MiB"), "--bcrypt-cost", "4",
		"--enable-pprof", "--audit-log", filepath.Join(t.TempDir(), "audit"))
	fillForLoads(t, m)
	m.Stop()
	saved := t.TempDir()
	require.NoError(t, os.CopyFS(saved, os.DirFS(m.Dir)))
	for _, cores := range coreCounts {
		spoiled := true
		for _, l := range loads() {
			if l.cores() != cores || (!l.always && !*allLoads) {
				continue
			}
			t.Run(fmt.Sprint(l.title(), " on ", cores), func(t *testing.T) {
				m.T = t
				if spoiled {
					m.Kill()
					require.NoError(t, os.RemoveAll(m.Dir))
					require.NoError(t, os.CopyFS(m.Dir, os.DirFS(saved)))
					startOnCores(m, cores)
				}
				defer func() { spoiled = l.spoils || t.Failed() }()
				peak := l.run(t, m, slices.Repeat([][]byte{l.body()}, loadCallers))
				assert.Less(t, peak, limitMiB*3/2, "MiB")
			})
		}
	}
}

func startOnCores(m *process.Member, cores int) {
	m.Under = []string{"env", fmt.Sprint("GOMAXPROCS=", cores)}
	m.Start()
}

// run sends each body from a caller of its own. It returns the peak of the member's memory in MiB.
func (l load) run(t *testing.T, m *process.Member, bodies [][]byte) int {
	// The heaviest load needs a minute of CPU time.
	ctx, token := t.Context(), ""
	if !l.anonymous {
		login, err := m.Connect().Authenticate(ctx, "root", "secret")
		require.NoError(t, err)
		token = login.Token
	}
	proc := fmt.Sprint("/proc/", m.Cmd.Process.Pid)
	require.NoError(t, os.WriteFile(proc+"/clear_refs", []byte("5"), 0)) // resets the peak
	call := l.callHTTP
	if l.request == "" {
		call = l.callGRPC
	} else if strings.HasPrefix(l.request, "WEBSOCKET ") {
		call = l.callWebSocket
	}
	var callers errgroup.Group
	for _, body := range bodies {
		callers.Go(func() error { return l.judge(call(ctx, m, token, body)) })
	}
	assert.NoError(t, callers.Wait())
	status, err := os.ReadFile(proc + "/status")
	require.NoError(t, err)
	peak, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	require.NoError(t, err)
	t.Logf("peak %d MiB", peak>>10)
	return peak >> 10
}

func (o outcome) judge(err error) error {
	switch allowed := o.may + o.must; {
	case err == nil && o.must != "":
		return fmt.Errorf("no error %q", o.must)
	case err == nil || allowed != "" && regexp.MustCompile(allowed).MatchString(err.Error()):
		return nil
	}
	return fmt.Errorf("%.300s", err)
}

// bytesCodec passes encoded messages, and returns the size of each response.
type bytesCodec struct{}

func (bytesCodec) Name() string                  { return "proto" }
func (bytesCodec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }
func (bytesCodec) Unmarshal(b []byte, v any) error {
	*v.(*int) = len(b)
	return nil
}

// slowStart is how long callers read nothing, so that their responses pile up in the member.
const slowStart = 200 * time.Millisecond

func (l load) callGRPC(ctx context.Context, m *process.Member, token string, body []byte) error {
	conn, err := grpc.NewClient(m.Client, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(64<<10), grpc.WithStaticConnWindowSize(1<<20))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	st, err := conn.NewStream(metadata.AppendToOutgoingContext(ctx, "token", token),
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, strings.Fields(l.endpoint)[0],
		grpc.ForceCodec(bytesCodec{}), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	for range 1 + l.repeat {
		_ = st.SendMsg(body) // RecvMsg has the error
	}
	_ = st.CloseSend()
	time.Sleep(slowStart) // real time: the client is a slow reader
	for sum, n := 0, 0; l.read == 0 || sum < l.read; sum += n {
		if err := st.RecvMsg(&n); err == io.EOF && l.read == 0 {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (l load) callHTTP(ctx context.Context, m *process.Member, token string, body []byte) error {
	method, url, _ := strings.Cut(l.request, " ")
	server := m.URL()
	if method == "PEER" {
		method, server = http.MethodGet, m.PeerURL()
	}
	var parts []io.Reader
	for range 1 + l.repeat {
		parts = append(parts, bytes.NewReader(body))
	}
	r, err := http.NewRequestWithContext(ctx, method, server+url, io.MultiReader(parts...))
	if err != nil {
		return err
	}
	if r.ContentLength = int64(len(parts) * len(body)); len(body) == 0 {
		r.Body = http.NoBody
	}
	r.Header.Set("Authorization", token)
	r.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(url, access.KeysPath) {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	time.Sleep(slowStart) // real time: the client is a slow reader
	text := bufio.NewReader(resp.Body)
	if start, _ := text.Peek(8); resp.StatusCode >= 400 || string(start) == `{"error"` {
		start, _ = text.Peek(300)
		return fmt.Errorf("%s: %s", resp.Status, start)
	}
	if l.read > 0 {
		_, err = io.CopyN(io.Discard, text, int64(l.read))
	} else {
		_, err = io.Copy(io.Discard, text)
	}
	return err
}

func (l load) callWebSocket(ctx context.Context, m *process.Member, token string,
	body []byte) error {
	ws, _, err := new(websocket.Dialer).DialContext(ctx,
		"ws://"+m.Client+strings.Fields(l.request)[1], http.Header{"Authorization": {token}})
	if err != nil {
		return err
	}
	defer func() { _ = ws.Close() }()
	defer context.AfterFunc(ctx, func() { _ = ws.Close() })()
	for range 1 + l.repeat {
		_ = ws.WriteMessage(websocket.TextMessage, body) // the response has the error
	}
	time.Sleep(slowStart) // real time: the client is a slow reader
	for sum := 0; sum < max(1, l.read); {
		_, frame, err := ws.NextReader()
		if err != nil {
			return err
		}
		text := bufio.NewReader(frame)
		if start, _ := text.Peek(300); bytes.HasPrefix(start, []byte(`{"error"`)) {
			return fmt.Errorf("%s", start)
		}
		n, err := io.Copy(io.Discard, text)
		if err != nil {
			return err
		}
		sum += int(n)
	}
	return nil
}

// The data of fillForLoads.
const (
	longSize   = 1_500_000 // near --max-request-bytes
	goneValues = 10        // long values below "gone/", which revision goneAt deletes
	goneAt     = goneValues + 2
	smallKeys  = 50_000 // below "small/", with fullLease
	fullLease  = 1
	emptyLease = 2
)

func fillForLoads(t *testing.T, m *process.Member) {
	c, ctx := m.Connect(), testtime.Context(t)
	check := func(_ any, err error) { require.NoError(t, err) }
	long := strings.Repeat("a", longSize)
	for i := range goneValues {
		check(c.Put(ctx, fmt.Sprint("gone/", i), long))
	}
	check(c.Delete(ctx, "gone/", clientv3.WithPrefix()))
	check(c.Put(ctx, "medium", long[:500_000]))
	for i := range 40 {
		check(c.Put(ctx, fmt.Sprintf("value/%02d", i), long))
	}
	if *allLoads {
		for range 30 {
			check(c.Put(ctx, "versions", long))
		}
		for i := range 4 {
			check(c.Put(ctx, fmt.Sprint("key/", i, long), ""))
		}
		var grants errgroup.Group
		grants.SetLimit(200)
		for id := range int64(20_000) {
			grants.Go(func() error {
				_, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseGrant(ctx,
					&pb.LeaseGrantRequest{ID: 1 + id, TTL: 100_000})
				return err
			})
		}
		require.NoError(t, grants.Wait())
		for i := 0; i < smallKeys; {
			var puts []clientv3.Op
			for ; len(puts) < 125; i++ {
				puts = append(puts, clientv3.OpPut(fmt.Sprintf("small/%040d", i), long[:50],
					clientv3.WithLease(fullLease)))
			}
			check(c.Txn(ctx).Then(puts...).Commit())
		}
		check(c.RoleAdd(ctx, long))
		check(c.UserAdd(ctx, long, "secret"))
		check(c.RoleAdd(ctx, "wide"))
		check(c.RoleGrantPermission(ctx, "wide", long, "", 0))
		require.NoError(t, load{request: "PUT /v2/keys/long"}.callHTTP(ctx, m, "", longForm()))
	}
	check(c.UserAdd(ctx, "root", "secret"))
	check(c.UserGrantRole(ctx, "root", "root"))
	check(c.AuthEnable(ctx))
}
