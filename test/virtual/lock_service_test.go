//go:build long

package virtual_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/test/virtual"
)

// contest is a lock or an election with the leases 1 to 3. Lease 1 holds it at first.
type contest struct {
	*virtual.Cluster
	t      *testing.T
	method string
}

// waitingCall is a call of Lock or Campaign.
type waitingCall struct {
	result chan error
	cancel context.CancelFunc
}

func inEachContest(t *testing.T, test func(*testing.T, contest)) {
	methods := map[string]string{"Lock": access.LockMethod, "Campaign": access.CampaignMethod}
	for name, method := range methods {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := contest{virtual.New(t, virtual.Features{Proxy: true}), t, method}
				leases := pb.NewLeaseClient(c.Conn(c.Leader().URL()))
				for id := int64(1); id <= 3; id++ {
					grant := &pb.LeaseGrantRequest{ID: id, TTL: 600}
					_, err := leases.LeaseGrant(t.Context(), grant)
					require.NoError(t, err)
				}
				require.NoError(t, <-c.call(c.Leader().URL(), 1).result)
				test(t, c)
			})
		})
	}
}

// call requires a leader, as jetcd does.
func (c contest) call(url string, lease int64) waitingCall {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(c.t.Context()), 2*time.Minute)
	w, conn := waitingCall{make(chan error, 1), cancel}, c.Conn(url)
	// etcd's API module lacks these requests. A KeyValue has the same first two fields.
	request := &mvccpb.KeyValue{Key: []byte("n"), CreateRevision: lease}
	go func() { w.result <- conn.Invoke(ctx, c.method, request, new(emptypb.Empty)) }()
	time.Sleep(200 * time.Millisecond)
	return w
}

// release deletes a key, which must exist.
func (c contest) release(key string) {
	r, err := c.Cairn(c.Leader().URL()).Delete(c.t.Context(), key)
	require.NoError(c.t, err)
	require.EqualValues(c.t, 1, r.Deleted, key)
	time.Sleep(200 * time.Millisecond)
}

func TestWaitingCallsOutlastAnOutage(t *testing.T) {
	inEachContest(t, func(t *testing.T, c contest) {
		direct, proxied := c.call(c.Followers()[0].URL(), 2), c.call(c.ProxyURL(), 3)
		c.CutAll()
		time.Sleep(20 * time.Second)
		c.Repair()
		time.Sleep(settle)
		c.release("n/1")
		require.NoError(t, <-direct.result)
		c.release("n/2")
		require.NoError(t, <-proxied.result)
	})
}

func TestAnOldCallLeavesTheKeyOfItsRetry(t *testing.T) {
	for _, free := range []string{"before the retry", "before the cleanup", "after the cleanup"} {
		t.Run("free "+free, func(t *testing.T) {
			inEachContest(t, func(t *testing.T, c contest) {
				releaseAt := func(moment string) {
					if moment == free {
						c.release("n/1")
					}
				}
				well, sick := c.Leader(), c.Followers()[0]
				old, next := c.call(sick.URL(), 2), c.call(well.URL(), 3)
				sick.Isolate()
				old.cancel()
				releaseAt("before the retry")
				retry := c.call(well.URL(), 2)
				releaseAt("before the cleanup")
				c.Repair()
				time.Sleep(requestTimeout)
				releaseAt("after the cleanup")
				require.NoError(t, <-retry.result)
				require.Empty(t, next.result, "two holders")
				c.release("n/2")
				require.NoError(t, <-next.result)
			})
		})
	}
}

// The call that the client gives up can be the one that has arrived later.
func TestALateCallLeavesTheKeyOfAHolder(t *testing.T) {
	inEachContest(t, func(t *testing.T, c contest) {
		sick := c.Followers()[0]
		holder, late := c.call(c.Leader().URL(), 2), c.call(sick.URL(), 2)
		sick.Isolate()
		late.cancel()
		c.release("n/1")
		require.NoError(t, <-holder.result)
		c.Repair()
		time.Sleep(requestTimeout)
		c.release("n/2")
	})
}

func TestACanceledRetryLeavesNoKey(t *testing.T) {
	inEachContest(t, func(t *testing.T, c contest) {
		old, retry := c.call(c.Followers()[0].URL(), 2), c.call(c.Leader().URL(), 2)
		old.cancel()
		retry.cancel()
		next := c.call(c.Leader().URL(), 3)
		c.release("n/1")
		require.NoError(t, <-next.result)
	})
}
