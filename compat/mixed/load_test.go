package mixed

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

const (
	loadWriters = 3
	keptTTL     = 10 // seconds: this lease is renewed
	shortTTL    = 3  // seconds: these leases are not
)

// load uses a cluster while a test moves it to other servers. Beside the checks of package
// workload, a lease with renewals must live. Those without renewals must end, but not too early.
type load struct {
	*workload.Load
	t       *testing.T
	client  *client.Client   // writes
	etcd    *clientv3.Client // watches
	watcher *workload.Watcher
	kept    client.LeaseID
	stop    func()
	granted map[string]time.Duration // when a lease without renewals was asked for, by key
}

// startLoad starts clients that use the members with these addresses. Their keys begin with the
// name.
func startLoad(t *testing.T, name string, endpoints []string) *load {
	t.Helper()
	l := &load{t: t, granted: map[string]time.Duration{},
		Load: workload.Start(t, workload.Config{Prefix: name + "/", OnlyNew: true})}
	var err error
	l.client, err = client.New(client.Config{Endpoints: endpoints})
	check(t, err)
	l.etcd, err = clientv3.New(clientv3.Config{Endpoints: endpoints})
	check(t, err)
	t.Cleanup(func() { _, _ = l.client.Close(), l.etcd.Close() })
	l.watcher = l.AddWatcher(workload.Etcd(l.etcd))
	lease, err := l.client.Grant(testtime.Context(t), keptTTL)
	check(t, err)
	l.kept = lease.ID
	_, err = l.client.Put(testtime.Context(t), "leased by "+name, "x", client.WithLease(lease.ID))
	check(t, err)
	alive, err := l.client.KeepAlive(t.Context(), lease.ID)
	check(t, err)
	go func() {
		for range alive {
		}
	}()
	for range loadWriters {
		l.Add("", workload.Cairn(l.client))
	}
	var granting sync.WaitGroup
	ctx, enough := context.WithCancel(t.Context())
	granting.Go(func() { l.lease(ctx) })
	l.stop = func() {
		enough()
		granting.Wait()
		l.Stop()
	}
	return l
}

// renewAfterOutage prepares for a stop of all members. KeepAlive gives a lease up after one TTL
// without a response, and a busy machine can need longer for the restart.
func (l *load) renewAfterOutage() {
	go func() {
		for l.t.Context().Err() == nil {
			_, _ = l.client.KeepAliveOnce(l.t.Context(), l.kept) // keptLives reports a lost lease
			// real time: the pace of the load.
			time.Sleep(time.Second)
		}
	}()
}

// use tells the clients which members there are now.
func (l *load) use(endpoints []string) {
	l.client.SetEndpoints(endpoints...)
	l.etcd.SetEndpoints(endpoints...)
}

// lease grants leases that nobody renews, each with a key.
func (l *load) lease(enough context.Context) {
	for n := 0; enough.Err() == nil; n++ {
		key := fmt.Sprintf("%slease/%04d", l.Prefix, n)
		ctx, cancel := context.WithTimeout(l.t.Context(), testtime.Patience)
		l.granted[key] = l.Now()
		if g, err := l.client.Grant(ctx, shortTTL); err == nil {
			// after a long election, the lease may have ended already
			_, _ = l.client.Put(ctx, key, "x", client.WithLease(g.ID))
		}
		cancel()
		// real time: the pace of the load.
		time.Sleep(100 * time.Millisecond)
	}
}

// finish stops the clients and checks what they have seen. It returns the cell for the table of the
// guide.
func (l *load) finish(x *mix) (result string) {
	l.t.Helper()
	l.GoesOn(max(3, 100-len(l.Writes(0))))
	l.stop()
	l.keptLives(x.conns[0])
	x.again(func(ctx context.Context) error {
		r, err := l.client.Get(ctx, l.Prefix+"lease/", client.WithPrefix(), client.WithCountOnly())
		if err == nil && r.Count > 0 {
			err = fmt.Errorf("%d leases without renewals live", r.Count)
		}
		return err
	})
	l.Finish(workload.Cairn(l.client))
	for _, e := range l.watcher.Events() {
		age := e.At - l.granted[string(e.Kv.Key)]
		if e.Type == clientv3.EventTypeDelete && age < shortTTL*time.Second {
			l.t.Errorf("%s was deleted %v after its lease was granted", e.Kv.Key, age)
		}
	}
	slowest := time.Duration(0)
	for _, o := range l.Ops() {
		slowest = max(slowest, o.Ret-o.Call)
	}
	result = fmt.Sprintf("%d writes, slowest %d ms", len(l.Writes(0)), slowest.Milliseconds())
	if n := len(l.Failed()); n > 0 {
		result += fmt.Sprintf(", %d without an answer", n)
	}
	l.t.Log(result, l.Failed())
	return result
}

func (l *load) keptLives(c *grpc.ClientConn) {
	l.t.Helper()
	r, err := pb.NewLeaseClient(c).LeaseTimeToLive(testtime.Context(l.t),
		&pb.LeaseTimeToLiveRequest{ID: int64(l.kept), Keys: true})
	check(l.t, err)
	if r.TTL < 0 || len(r.Keys) != 1 {
		l.t.Errorf("the lease that was renewed is lost: %v", r)
	}
}

// compare checks that a copy of the cluster has some writes. It may have later ones, too.
func (l *load) compare(c *grpc.ClientConn, told []workload.Op) {
	l.t.Helper()
	check(l.t, l.Check())
	for _, o := range told {
		r, err := pb.NewKVClient(c).Range(l.t.Context(), &pb.RangeRequest{Key: []byte(o.Key)})
		check(l.t, err)
		if len(r.Kvs) != 1 || r.Kvs[0].ModRevision != o.Rev || r.Kvs[0].Version != 1 {
			l.t.Fatalf("the cluster has %v after %v", r.Kvs, o)
		}
	}
}
