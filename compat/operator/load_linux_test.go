package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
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

// load writes through all members.
type load struct {
	*workload.Load
	t       *testing.T
	clients map[*process.Member]*client.Client
	writes  atomic.Int32
	notV3   atomic.Bool // the cluster has acknowledged a write that is no v3 key
}

// start begins to write in the background, with new clients.
func (l *load) start(members []*process.Member) {
	if l.Load == nil {
		l.Load = workload.Start(l.t, workload.Config{OnlyNew: true, Timeout: attempt,
			Think: 40 * time.Millisecond})
	}
	l.clients = map[*process.Member]*client.Client{}
	for _, m := range members {
		c := connect(l.t, m)
		l.t.Cleanup(func() { _ = c.Close() })
		l.clients[m] = c
		l.Add(m.Name, l.through(m, ""))
	}
}

func connect(t *testing.T, m *process.Member) *client.Client {
	const redial = 50 * time.Millisecond
	c, err := client.New(client.Config{Endpoints: []string{m.URL()}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
			MinConnectTimeout: testtime.Patience})}})
	require.NoError(t, err)
	return c
}

// writer is a client for the load. It stores each value with one kind of write, or with all kinds
// in turn. It shows no revisions, because two kinds have none.
type writer struct {
	workload.Client
	l    *load
	m    *process.Member
	c    *client.Client
	kind string
}

func (l *load) through(m *process.Member, kind string) writer {
	return writer{l: l, m: m, c: l.clients[m], kind: kind}
}

func (w writer) Do(ctx context.Context, op *workload.Op) (err error) {
	if w.kind == "" {
		n := int(w.l.writes.Add(1))
		if w.kind = allWrites[n%4]; n > 4*700 { // a cluster takes 1000 limits
			w.kind = allWrites[n%3]
		}
	}
	switch w.kind {
	case v3Write:
		_, err = pb.NewKVClient(w.c.ActiveConnection()).Put(ctx,
			&pb.PutRequest{Key: []byte(op.Key), Value: []byte(op.Value)})
	case goWrite:
		_, err = w.c.Put(ctx, op.Key, op.Value)
	case v2Write: // the name of an in-order key shows the index
		_, err = request(ctx, http.MethodPost, w.m.URL()+"/v2/keys/queue?value="+op.Value)
	case limitWrite:
		err = w.c.LimitSet(ctx, client.Limit{MaxKeys: 1,
			LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte(op.Value)}})
	}
	if err == nil && (w.kind == v2Write || w.kind == limitWrite) {
		w.l.notV3.Store(true)
	}
	return err
}

func (w writer) List(ctx context.Context, _ string) (kvs []*mvccpb.KeyValue, _ int64, _ error) {
	has, err := w.content(ctx)
	for value := range has {
		kvs = append(kvs, &mvccpb.KeyValue{Key: []byte(w.l.keyOf(value)), Value: []byte(value)})
	}
	return kvs, 0, err
}

// keyOf returns the key of a value, as the workers of the load name it.
func (l *load) keyOf(value string) string { return l.Prefix + "new/" + value }

// succeed waits until a member has acknowledged a write of each kind.
func (l *load) succeed(m *process.Member, kinds ...string) {
	l.t.Helper()
	for _, kind := range kinds {
		until(l.t, kind+" write through "+m.Name, func(ctx context.Context) error {
			m.Alive()
			value := fmt.Sprint(kind, "-", l.writes.Add(1))
			return l.Do(ctx, l.through(m, kind),
				workload.Op{Kind: workload.Put, Key: l.keyOf(value), Value: value}).Err
		})
	}
}

// check fails the test if a member answers, and lacks an acknowledged write. It returns an error if
// the member does not answer.
func (l *load) check(ctx context.Context, m *process.Member) error {
	l.t.Helper()
	err := l.Verify(ctx, l.through(m, ""), "")
	if !errors.Is(err, workload.ErrNoResponse) {
		require.NoError(l.t, err, "member %s", m.Name)
	}
	return err
}

// content returns the values that a member has, each with its revision or index.
func (w writer) content(ctx context.Context) (map[string]string, error) {
	has := map[string]string{}
	keys, err := pb.NewKVClient(w.c.ActiveConnection()).Range(ctx,
		&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}, grpc.WaitForReady(false))
	if err != nil {
		return nil, err
	}
	for _, kv := range keys.Kvs {
		has[string(kv.Value)] = fmt.Sprintf("%s %d %d", kv.Key, kv.ModRevision, kv.Version)
	}
	if !w.l.notV3.Load() {
		return has, nil
	}
	limits, err := w.c.LimitList(ctx)
	if err != nil {
		return nil, err
	}
	for _, limit := range limits.Limits {
		has[string(limit.Name)] = fmt.Sprint(limit.MaxKeys)
	}
	body, err := request(ctx, http.MethodGet, w.m.URL()+"/v2/keys/?recursive=true&quorum=true")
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
	}
	l.Stop()
	g.Agree()
	var first map[string]string
	for _, m := range g.Members {
		var has map[string]string
		until(l.t, "read of "+m.Name, func(ctx context.Context) (err error) {
			has, err = l.through(m, "").content(ctx)
			return errors.Join(err, l.check(ctx, m))
		})
		if first == nil {
			first = has
		}
		for _, o := range l.Writes(0) {
			require.Equal(l.t, first[o.Value], has[o.Value], "%s on member %s", o.Value, m.Name)
		}
		alarms, err := l.clients[m].AlarmList(testtime.Context(l.t))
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
	testtime.UntilNoError(t, what, testtime.Attempts(attempt, call))
}
