package virtual_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/virtual"
)

const noisePrefix = "noise/"

// costly returns a txn that puts a key, and has the highest cost. Work takes no virtual time, so
// the cost comes from a branch that never runs: the txn fills queues, and not the test's processor.
func costly(key string) *pb.TxnRequest {
	old := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{
		Key: []byte("a"), RangeEnd: []byte("b"), Revision: 1, CountOnly: true}}}
	put := &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key)}}
	return &pb.TxnRequest{Success: []*pb.RequestOp{{Request: put}},
		Failure: slices.Repeat([]*pb.RequestOp{old}, 64)}
}

// noise is a client that sends costly txns. It records what it is told about each key.
type noise struct {
	keys atomic.Int64
	told sync.Map // whether the key must exist
}

func (n *noise) send(ctx context.Context, k plainClient, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	key := fmt.Sprint(noisePrefix, n.keys.Add(1))
	err := k.call(ctx, func(ctx context.Context) error {
		_, err := k.kv.Txn(ctx, costly(key))
		return err
	})
	is := func(e error) bool { return status.Convert(err).String() == status.Convert(e).String() }
	if err == nil || is(wire.ErrTimeoutUnsent) || is(wire.ErrTooManyRequests) ||
		wire.IsRefusal(err) {
		n.told.Store(key, err == nil)
	}
}

// check returns an error if a txn has had no effect after a success, or one after a refusal.
func (n *noise) check(ctx context.Context, k *clientv3.Client) error {
	all, err := k.Get(ctx, noisePrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	versions := map[any]int64{}
	for _, kv := range all.Kvs {
		versions[string(kv.Key)] = kv.Version
	}
	for key, exists := range n.told.Range {
		if v := versions[key]; v > 1 || exists != (v == 1) {
			return fmt.Errorf("%s was written %d times; acknowledged: %v", key, v, exists)
		}
	}
	return nil
}

// makeNoise sends bursts to one member until the returned function is called. Half of the callers
// leave early.
func (r *run) makeNoise(at *virtual.Member) (end func()) {
	const burst, every = 16, 3 * time.Second
	if !r.noisy {
		return func() {}
	}
	k := r.newPlain(at.URL())
	ctx, end := context.WithCancel(r.ctx)
	r.working.Go(func() {
		for again := true; again; again = sleep(ctx, every) {
			for i := range burst {
				limit := []time.Duration{callTimeout, 300 * time.Millisecond}[i%2]
				r.working.Go(func() { r.noise.send(r.ctx, k, limit) })
			}
		}
	})
	time.Sleep(time.Millisecond) // the fault meets a queue
	return end
}

func TestANoisyClientSlowsOnlyItself(t *testing.T) {
	const syncTime, calls = 20 * time.Millisecond, 900
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		at, ctx := c.Followers()[0], t.Context()
		modest, conn := c.Etcd(at.URL()), c.Conn(at.URL())
		lease, err := modest.Grant(ctx, 60)
		require.NoError(t, err)
		_, err = modest.Put(ctx, "k", "v")
		require.NoError(t, err)
		for _, m := range c.Members {
			m.SlowLog(syncTime)
		}
		var n noise
		var callers sync.WaitGroup
		noisy, leave := context.WithCancel(ctx)
		defer leave()
		for range calls {
			callers.Go(func() { n.send(noisy, plainClient{kv: pb.NewKVClient(conn)}, time.Minute) })
		}
		time.Sleep(10 * syncTime)

		post := func(path, contentType, body string) error {
			r, err := c.HTTP().Post(at.URL()+path, contentType, strings.NewReader(body))
			if err != nil {
				return err
			}
			assert.Less(t, r.StatusCode, http.StatusMultipleChoices)
			return r.Body.Close()
		}
		for what, call := range map[string]func() error{
			"put": func() error {
				_, err := modest.Put(ctx, "k", "v")
				return err
			},
			"a revoke on the noisy connection": func() error {
				_, err := pb.NewLeaseClient(conn).LeaseRevoke(ctx,
					&pb.LeaseRevokeRequest{ID: int64(lease.ID)})
				return err
			},
			"JSON": func() error {
				return post("/v3/kv/put", "application/json", `{"key":"aw=="}`)
			},
			"v2": func() error {
				return post("/v2/keys/k", "application/x-www-form-urlencoded", "value=v")
			},
		} {
			began := time.Now()
			require.NoError(t, call(), what)
			require.Less(t, time.Since(began), 5*syncTime, what)
		}

		_, metrics := at.Get("/metrics")
		require.Regexp(t,
			`cairn_turn_client_waiting_calls\{client="127[.\d]+",queue="writes"\} \d\d\d`, metrics)
		_, report := at.Get(survey.Path)
		require.Regexp(t, `"queue":\s*"writes",\s*"client":\s*"127[.\d]+"`, report)

		leave()
		callers.Wait()
		time.Sleep(callTimeout)
		require.NoError(t, n.check(ctx, modest))
		written, err := modest.Get(ctx, noisePrefix, clientv3.WithPrefix())
		require.NoError(t, err)
		require.Positive(t, written.Count)
		require.Less(t, written.Count, int64(calls/2), "the calls of a client that has left")
	})
}
