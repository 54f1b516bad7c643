package states

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// round is the work that an application does again and again. It ends at the first failed call.
type round func(context.Context) error

// errWrongAnswer marks a response that an application must never get.
var errWrongAnswer = errors.New("wrong answer")

// applicationKinds has the constructors. The real clients of other projects need -long.
var applicationKinds = []struct {
	name  string
	long  bool
	build func(s *site, a *application, addrs []string) round
}{
	{"Go", false, newGoApp},
	{"round robin", false, func(s *site, a *application, addrs []string) round {
		return newPlainApp(s, a, dialRoundRobin(s.t, s.transport(), addrs...))
	}},
	{"C core", true, func(s *site, a *application, addrs []string) round {
		return newPlainApp(s, a, dialCCore(s, addrs))
	}},
	{"go-zero", true, newGoZeroApp},
}

// application is one client on one route.
type application struct {
	name    string
	route   string
	rounds  atomic.Int64
	served  atomic.Int64 // rounds without a failure
	members sync.Map     // the IDs of those that have answered

	mu    sync.Mutex
	lost  []error
	wrong []error
}

// run makes rounds until the context ends.
func (a *application) run(ctx context.Context, s *site, work round) {
	for {
		outage := s.outages.Load()
		limited, cancel := context.WithTimeout(ctx, s.callLimit()) // real time: see callLimit
		err := work(limited)
		cancel()
		if ctx.Err() != nil {
			return
		}

		a.mu.Lock()
		switch {
		case err == nil:
			a.served.Add(1)
		case errors.Is(err, errWrongAnswer):
			a.wrong = append(a.wrong, err)
		case outage%2 == 0 && s.outages.Load() == outage: // no server can serve in an outage
			a.lost = append(a.lost, fmt.Errorf("%s: %w", *s.phase.Load(), err))
		}
		a.mu.Unlock()
		a.rounds.Add(1)
		time.Sleep(time.Second / 4) // real time: the pace of the load
	}
}

// useKeys writes a key, reads it back, and lists the services. It returns the revision of the put.
func (a *application) useKeys(ctx context.Context, s *site, kv pb.KVClient) (int64, error) {
	put, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(a.name)})
	if err != nil {
		return 0, fmt.Errorf("put: %w", err)
	}
	a.members.Store(put.Header.MemberId, true)

	got, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(a.name)})
	if err != nil {
		return 0, fmt.Errorf("get: %w", err)
	}
	a.members.Store(got.Header.MemberId, true)
	if len(got.Kvs) != 1 || got.Kvs[0].ModRevision < put.Header.Revision {
		return 0, fmt.Errorf("%w: %v after the put at %d", errWrongAnswer, got, put.Header.Revision)
	}

	// Three calls in a row reach each of three members. All members that serve have this release.
	for range 3 {
		release := s.release.Load()
		if s.outages.Load()%2 == 1 {
			release = 0 // old data are right for a client that reaches no member that serves
		}
		list, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(servicePrefix),
			RangeEnd: []byte(clientv3.GetPrefixRangeEnd(servicePrefix)), Serializable: true})
		if err != nil {
			return 0, fmt.Errorf("serializable list: %w", err)
		}
		if len(list.Kvs) != 1 {
			return 0, fmt.Errorf("%w: %d services", errWrongAnswer, len(list.Kvs))
		}
		listed, _ := strconv.ParseInt(string(list.Kvs[0].Value), 10, 64)
		if listed < release && s.outages.Load()%2 == 0 {
			return 0, fmt.Errorf("%w: release %d for %d", errWrongAnswer, listed, release)
		}
	}
	return put.Header.Revision, nil
}

// newGoApp uses etcd's Go client. It also has a watch, which must bring each write.
func newGoApp(s *site, a *application, addrs []string) round {
	c := s.connect(addrs...)
	var watch clientv3.WatchChan

	return func(ctx context.Context) error {
		rev, err := a.useKeys(ctx, s, clientv3.RetryKVClient(c))
		if err != nil {
			return err
		}
		if watch == nil {
			watch = c.Watch(s.t.Context(), a.name, clientv3.WithRev(rev))
		}
		for {
			select {
			case r, open := <-watch:
				if !open || r.Err() != nil {
					watch = nil
					return fmt.Errorf("watch: %w", cmp.Or(r.Err(), context.Canceled))
				}
				for _, e := range r.Events {
					if e.Kv.ModRevision == rev {
						return nil
					}
				}
			case <-ctx.Done():
				return fmt.Errorf("watch: %w", ctx.Err())
			}
		}
	}
}

// newPlainApp repeats no call, except after a new login.
func newPlainApp(s *site, a *application, conn grpc.ClientConnInterface) round {
	if s.secure {
		conn = &loginConn{ClientConnInterface: conn}
	}
	return func(ctx context.Context) error {
		_, err := a.useKeys(ctx, s, pb.NewKVClient(conn))
		return err
	}
}

// loginConn logs in again when a member does not know its token, as the libraries do.
type loginConn struct {
	grpc.ClientConnInterface
	token string
}

func (c *loginConn) Invoke(ctx context.Context, method string, request, response any,
	_ ...grpc.CallOption) error {
	for {
		if c.token == "" {
			login, err := pb.NewAuthClient(c.ClientConnInterface).Authenticate(ctx,
				&pb.AuthenticateRequest{Name: "root", Password: rootPassword})
			if err != nil {
				return fmt.Errorf("login: %w", err)
			}
			c.token = login.Token
		}
		withToken := metadata.AppendToOutgoingContext(ctx, "token", c.token)
		err := c.ClientConnInterface.Invoke(withToken, method, request, response)
		if status.Code(err) != codes.Unauthenticated {
			return err
		}
		c.token = ""
	}
}
