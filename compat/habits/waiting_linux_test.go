package habits

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/testtime"
)

// outage is longer than the time after which a member ends the streams that require a leader,
// plus a request timeout.
const outage = 14 * time.Second

const holder, waiter = 1, 2 // leases

// waitingMethods has gRPC methods and routes of the gateway. A LockRequest is valid for all.
var waitingMethods = []string{"/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign",
	"/v3/lock/lock", "/v3/election/campaign"}

// queueUp begins a call that requires a leader, as those of jetcd do, behind a holder.
func (s *scene) queueUp(addr, method, name string) <-chan error {
	require.NoError(s.t, s.put(fmt.Sprint(name, "/", holder), holder))
	request := &v3lockpb.LockRequest{Name: []byte(name), Lease: waiter}
	result, conn := make(chan error, 1), s.dial(addr)
	go func() {
		if strings.HasPrefix(method, "/v3/") {
			result <- postWithLeader(s.ctx, "http://"+addr+method, protojson.Format(request))
			return
		}
		ctx := clientv3.WithRequireLeader(s.ctx)
		result <- conn.Invoke(ctx, method, request, new(emptypb.Empty))
	}()
	testtime.Until(s.t, "the key of "+name, func() bool { return s.hasWaiter(name) })
	return result
}

func (s *scene) hasWaiter(name string) bool {
	r, err := s.kv.Range(s.ctx, &pb.RangeRequest{Key: fmt.Append(nil, name, "/", waiter)})
	require.NoError(s.t, err)
	return r.Count > 0
}

func postWithLeader(ctx context.Context, url, body string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Grpc-Metadata-Hasleader", "true")
	return send(request)
}

// send returns an error unless the request succeeds.
func send(request *http.Request) error {
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if r.StatusCode >= http.StatusMultipleChoices {
		err = errors.New(r.Status)
	}
	return errors.Join(err, r.Body.Close())
}

func TestWhichCallsEndInAnOutage(t *testing.T) {
	compare(t, func(s *scene) observations {
		s.concurrently(waiter, s.grant)
		calls, watchers := map[string]<-chan error{}, map[string]watcher{}
		routes := s.routes()
		for route, addr := range routes {
			for _, method := range waitingMethods {
				name := method + " at the " + route
				calls[name] = s.queueUp(addr, method, name)
			}
		}
		testtime.Until(s.t, "a watcher for each call", func() bool { // each call has done its reads
			return s.metric("etcd_debugging_mvcc_watcher_total") == fmt.Sprint(len(calls))
		})
		for route, addr := range routes {
			watchers["Go watch at the "+route] = s.watchWithGo(addr, "idle")
			watchers["gRPC watch at the "+route] = s.watchWithGRPC(addr, "idle")
			watchers["JSON watch at the "+route] = s.watchWithJSON(addr, "idle")
			strict := *s
			strict.ctx = clientv3.WithRequireLeader(s.ctx)
			watchers["watch with hasleader at the "+route] = strict.watchWithGRPC(addr, "idle")
			watchers["Go watch with hasleader at the "+route] = strict.watchWithGo(addr, "idle")
		}
		s.during(faultlab.AllCut, outage, func() {})
		require.NoError(s.t, s.put("idle", 0))
		require.NoError(s.t, s.revoke(holder))
		seen := observations{}
		for name, result := range calls {
			err := <-result
			seen[name] = fmt.Sprintf("error: %v, has its key: %v", err, s.hasWaiter(name))
		}
		for name, w := range watchers {
			seen[name] = w.describe(1)
		}
		return seen
	})
}
