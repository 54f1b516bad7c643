package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
)

// The kinds of writes. An etcd accepts only the first two.
const (
	v3Write    = "v3"
	goWrite    = "go" // with a request ID
	v2Write    = "v2"
	limitWrite = "limit"
)

var allWrites = []string{v3Write, goWrite, v2Write, limitWrite}

// attempt ends a call that a test repeats, or whose failure is no fault.
const attempt = 3 * time.Second

// load writes through all members, and remembers which writes were acknowledged.
type load struct {
	t       *testing.T
	clients map[*process.Member]*client.Client
	stop    func()
	limits  atomic.Int32 // set in the background

	mu    sync.Mutex
	next  int
	acked []string
}

// start begins to write in the background, with new clients.
func (l *load) start(members []*process.Member) {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	clients := map[*process.Member]*client.Client{}
	l.clients = clients
	l.stop = sync.OnceFunc(func() {
		cancel()
		writers.Wait()
		for _, c := range clients {
			_ = c.Close()
		}
	})
	l.t.Cleanup(l.stop)
	for _, m := range members {
		clients[m] = connect(l.t, m)
	}
	for _, m := range members {
		writers.Go(func() {
			pace := time.NewTicker(40 * time.Millisecond)
			defer pace.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				// A cluster takes 1000 limits. Writes fail because members come and go.
				kind := allWrites[i%len(allWrites)]
				if kind != limitWrite || l.limits.Add(1) < 700 {
					_ = l.write(ctx, m, kind)
				}
				<-pace.C
			}
		})
	}
}

func connect(t *testing.T, m *process.Member) *client.Client {
	const redial = 50 * time.Millisecond
	c, err := client.New(client.Config{Endpoints: []string{m.URL()}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
			MinConnectTimeout: process.Patience})}})
	require.NoError(t, err)
	return c
}

// write makes one write with a new name.
func (l *load) write(ctx context.Context, m *process.Member, kind string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	l.mu.Lock()
	l.next++
	name := fmt.Sprintf("%s-%06d", kind, l.next)
	l.mu.Unlock()
	switch c := l.clients[m]; kind {
	case v3Write:
		_, err = pb.NewKVClient(c.ActiveConnection()).Put(ctx,
			&pb.PutRequest{Key: []byte(name), Value: []byte(name)})
	case goWrite:
		_, err = c.Put(ctx, name, name)
	case v2Write: // the name of an in-order key shows the index
		_, err = request(ctx, http.MethodPost, m.URL()+"/v2/keys/queue?value="+name)
	case limitWrite:
		err = c.LimitSet(ctx, client.Limit{MaxKeys: 1,
			LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte(name)}})
	}
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.acked = append(l.acked, name)
	}
	return err
}

// succeed waits until a member has acknowledged a write of each kind.
func (l *load) succeed(m *process.Member, kinds ...string) {
	l.t.Helper()
	for _, kind := range kinds {
		until(l.t, kind+" write through "+m.Name, func(ctx context.Context) error {
			m.Alive()
			return l.write(ctx, m, kind)
		})
	}
}

// check fails the test if a member answers, and lacks an acknowledged write. It returns an error if
// the member does not answer.
func (l *load) check(ctx context.Context, m *process.Member) error {
	l.t.Helper()
	l.mu.Lock()
	acked := slices.Clone(l.acked)
	l.mu.Unlock()
	all := slices.ContainsFunc(acked, func(name string) bool {
		return strings.HasPrefix(name, v2Write) || strings.HasPrefix(name, limitWrite)
	})
	has, err := content(ctx, l.clients[m], m, all)
	if err != nil {
		return err
	}
	lost := slices.DeleteFunc(acked, func(name string) bool { return has[name] != "" })
	require.Empty(l.t, lost, "member %s has lost acknowledged writes", m.Name)
	return nil
}

// content returns the writes that a member has, each with its revision or index. Without all, it
// reads only v3 keys.
func content(
	ctx context.Context, c *client.Client, m *process.Member, all bool,
) (map[string]string, error) {
	has := map[string]string{}
	keys, err := pb.NewKVClient(c.ActiveConnection()).Range(ctx,
		&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}, grpc.WaitForReady(false))
	if err != nil {
		return nil, err
	}
	for _, kv := range keys.Kvs {
		has[string(kv.Value)] = fmt.Sprintf("%s %d %d", kv.Key, kv.ModRevision, kv.Version)
	}
	if !all {
		return has, nil
	}
	limits, err := c.LimitList(ctx)
	if err != nil {
		return nil, err
	}
	for _, limit := range limits.Limits {
		has[string(limit.Name)] = fmt.Sprint(limit.MaxKeys)
	}
	body, err := request(ctx, http.MethodGet, m.URL()+"/v2/keys/?recursive=true&quorum=true")
	if err != nil {
		return nil, err
	}
	var tree struct{ Node node }
	err = json.Unmarshal(body, &tree)
	for _, dir := range tree.Node.Nodes {
		for _, n := range dir.Nodes {
			has[n.Value] += n.Key
		}
	}
	return has, err
}

type node struct {
	Key   string
	Value string
	Nodes []node
}

// finish stops the writes, and compares all members.
func (l *load) finish(g *process.Group) {
	l.t.Helper()
	for _, m := range g.Members {
		l.succeed(m, allWrites...)
		until(l.t, "read of "+m.Name, func(ctx context.Context) error { return l.check(ctx, m) })
	}
	l.stop()
	g.Agree()
	var first map[string]string
	for _, m := range g.Members {
		c := connect(l.t, m)
		l.t.Cleanup(func() { _ = c.Close() })
		var has map[string]string
		until(l.t, "read of "+m.Name, func(ctx context.Context) (err error) {
			has, err = content(ctx, c, m, true)
			return err
		})
		if first == nil {
			first = has
		}
		for _, name := range l.acked {
			require.NotEmpty(l.t, has[name], "%s on member %s", name, m.Name)
			require.Equal(l.t, first[name], has[name], "%s on member %s", name, m.Name)
		}
		alarms, err := c.AlarmList(process.Within(l.t, process.Patience))
		require.NoError(l.t, err)
		require.Empty(l.t, alarms.Alarms)
	}
}

func request(ctx context.Context, method, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}

// until repeats a call until it succeeds.
func until(t *testing.T, what string, call func(context.Context) error) {
	t.Helper()
	patience := process.Within(t, process.Patience)
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for ; ; <-poll.C {
		ctx, cancel := context.WithTimeout(context.Background(), attempt)
		err := call(ctx)
		cancel()
		if err == nil {
			return
		}
		require.NoError(t, patience.Err(), "%s: %v", what, err)
	}
}
