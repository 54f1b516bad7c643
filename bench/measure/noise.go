package measure

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
)

// The noisy client is a process of its own. In the measuring process, its goroutines would delay
// those of the modest client, whatever the servers do.

const (
	noiseVariable = "CAIRN_BENCH_NOISE"
	noiseConns    = 6
	noisePrefix   = "noise"
	bigPrefix     = "big"
	bigValue      = 1000
)

// noise is the noisy client. The exported fields are its order.
type noise struct {
	Load    string
	Addrs   []string
	Clients int   // Plan.Clients. The loads have their full size with 1000
	Keys    int   // below bigPrefix
	OldRev  int64 // a revision at which most of them exist
	Warm    time.Duration

	conns conns
	done  atomic.Int64
}

// noisyLoad is what one careless program does.
type noisyLoad struct {
	name    string
	part    float64 // of etcd's median time that the modest client may need
	prepare func(context.Context, *subject) error
	make    func(*noise)
}

const (
	fifteenth = 0.066 // rounded down, for the table
	loginLoad = "logins"
)

var noisyLoads = []noisyLoad{
	{"lists", fifteenth, withBigKeys, func(n *noise) { n.ranges(48, &pb.RangeRequest{}) }},
	{"pages", fifteenth, withBigKeys, func(n *noise) {
		n.ranges(500, &pb.RangeRequest{Limit: 500})
	}},
	{"sorted ranges with a small limit", fifteenth, withBigKeys, func(n *noise) {
		n.ranges(200, &pb.RangeRequest{Limit: 10, SortTarget: pb.RangeRequest_MOD,
			SortOrder: pb.RangeRequest_DESCEND})
	}},
	{"counts at an old revision", fifteenth, withBigKeys, func(n *noise) {
		n.ranges(200, &pb.RangeRequest{Limit: 1, Revision: n.OldRev})
	}},
	{"watchers that catch up", fifteenth, withBigKeys, func(n *noise) {
		n.repeat(200, func(c conn, _ int) error {
			return n.watch(c, bigPrefix, 1, n.Keys*bigValue)
		})
	}},
	{"changes to many watchers", 0.2, nil, func(n *noise) {
		n.repeat(5000, func(c conn, _ int) error { return n.watch(c, noisePrefix, 0, 1<<50) })
		n.puts(4, bigValue)
	}},
	{loginLoad, fifteenth, addUsers, func(n *noise) {
		n.calls(200, "/etcdserverpb.Auth/Authenticate",
			&pb.AuthenticateRequest{Name: userName, Password: userPassword})
	}},
	{"txns that compare a range", fifteenth, withBigKeys, func(n *noise) {
		t := txnOf([][]byte{key(noisePrefix, 0)}, valueSize, valueSize, newRand(0))
		from, to := under(bigPrefix)
		t.Compare = []*pb.Compare{{Key: from, RangeEnd: to, Target: pb.Compare_VERSION,
			Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Version{}}}
		n.calls(100, methodTxn, t)
	}},
	{"small puts", fifteenth, nil, func(n *noise) { n.puts(10_000, valueSize) }},
	{"txns of 128 puts", fifteenth, nil, func(n *noise) {
		var txns []proto.Message
		for t := range 100 {
			var keys [][]byte
			for i := range 128 {
				keys = append(keys, key(noisePrefix, 128*t+i))
			}
			txns = append(txns, txnOf(keys, valueSize, valueSize, newRand(t)))
		}
		n.calls(500, methodTxn, txns...)
	}},
	{"grants", fifteenth, nil, func(n *noise) {
		n.calls(2000, "/etcdserverpb.Lease/LeaseGrant", &pb.LeaseGrantRequest{TTL: 2})
	}},
	{"puts of 1 MB", fifteenth, nil, func(n *noise) { n.puts(64, 1<<20) }},
}

// MakeNoiseIfAsked returns at once, unless a measurement has started this program as its noisy
// client. That one prints a line when it is warm, and its calls in a second when its input ends.
func MakeNoiseIfAsked() {
	order := os.Getenv(noiseVariable)
	if order == "" {
		return
	}
	if err := new(noise).run(order); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func (n *noise) run(order string) error {
	if err := json.Unmarshal([]byte(order), n); err != nil {
		return err
	}
	for i := range noiseConns {
		c, err := grpc.NewClient("passthrough:///"+n.Addrs[i%len(n.Addrs)],
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(raw, grpc.MaxCallRecvMsgSize(1<<30)))
		if err != nil {
			return err
		}
		n.conns = append(n.conns, c)
	}
	i := slices.IndexFunc(noisyLoads, func(l noisyLoad) bool { return l.name == n.Load })
	noisyLoads[i].make(n)
	time.Sleep(n.Warm)
	fmt.Println(0)
	before, began := n.done.Load(), time.Now()
	_, err := io.Copy(io.Discard, os.Stdin)
	fmt.Println(float64(n.done.Load()-before) / time.Since(began).Seconds())
	return err
}

// repeat starts callers that call f without end.
func (n *noise) repeat(callers int, f func(c conn, round int) error) {
	for i := range max(1, callers*n.Clients/1000) {
		go func() {
			for round := i; ; round++ {
				if f(n.conns[i%len(n.conns)], round) != nil {
					time.Sleep(100 * time.Millisecond)
				}
			}
		}()
	}
}

func (n *noise) calls(callers int, method string, requests ...proto.Message) {
	var bodies [][]byte
	for _, q := range requests {
		bodies = append(bodies, body(q))
	}
	n.repeat(callers, func(c conn, round int) error {
		err := c.Invoke(context.Background(), method, bodies[round%len(bodies)], new(int))
		if err == nil {
			n.done.Add(1)
		}
		return err
	})
}

func (n *noise) ranges(callers int, q *pb.RangeRequest) {
	q.Key, q.RangeEnd = under(bigPrefix)
	n.calls(callers, methodRange, q)
}

func (n *noise) puts(callers, size int) {
	var puts []proto.Message
	for i := range min(1000, 16<<20/size) {
		puts = append(puts,
			&pb.PutRequest{Key: key(noisePrefix, i), Value: randomValue(size, newRand(i))})
	}
	n.calls(callers, methodPut, puts...)
}

// watch reads some bytes of events. Each bigValue of them counts as a call.
func (n *noise) watch(c conn, prefix string, rev int64, bytes int) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	st, err := c.NewStream(ctx, bidirectional, methodWatch)
	if err == nil {
		from, to := under(prefix)
		err = st.SendMsg(body(createWatcher(
			&pb.WatchCreateRequest{Key: from, RangeEnd: to, StartRevision: rev})))
	}
	for read := 0; err == nil && read < bytes; {
		size := 0
		err = st.RecvMsg(&size)
		read += size
		n.done.Add(int64(size / bigValue))
	}
	return err
}
