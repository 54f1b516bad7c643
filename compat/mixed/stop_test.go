package mixed

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/compat/process"
)

// TestLeaderStopsBesideEtcds stops a cairn that leads two etcds, again and again, while clients of
// the etcds write. An etcd passes each write to the leader once, and then waits for it. So the
// cairn has to pass on to the next leader what comes too late. An etcd refuses watches as long as
// it knows no leader, so the cairn has to end its own watches after that.
func TestLeaderStopsBesideEtcds(t *testing.T) {
	for name, program := range map[string]process.Program{"3.6": oldEtcdProgram,
		"3.7": etcdProgram} {
		t.Run(name, func(t *testing.T) {
			x := begin(t, nil, lingeringCairns, cairnProgram, program, program)
			w := x.writeAll(1, 2)
			for range 10 {
				w.pause.Lock() // an etcd loses writes when it hands leadership over
				x.lead(0)
				w.pause.Unlock()
				ended := x.watch(0)
				var watches sync.WaitGroup
				watches.Go(func() {
					<-ended
					for range 100 { // for about as long as an election takes
						x.watch(1)
					}
				})
				check(t, x.members[0].Stop())
				check(t, x.members[0].Start(x.ctx()))
				x.reconnect(0)
				watches.Wait()
			}
			w.stop()
			x.agree()
		})
	}
}

// TestCairnTakesOverTheLastEtcd switches the last etcd of a cluster to cairn while it leads, and
// clients of the cairns write. The etcd loses some writes when it hands leadership over. The cairns
// must make them again, but not those that the etcd has passed on.
func TestCairnTakesOverTheLastEtcd(t *testing.T) {
	for name, program := range map[string]process.Program{"3.6": oldEtcdProgram,
		"3.7": etcdProgram} {
		t.Run(name, func(t *testing.T) {
			x := begin(t, nil, patientCairns, program, cairnProgram, cairnProgram)
			x.lead(0)
			w := x.writeAll(1, 2)
			x.takeOver(0)
			w.stop()
			x.agree()
		})
	}
}

// longTimeouts keeps a busy machine from causing an election, and gives a request 30 s: 5 s and two
// election timeouts. That hides no lost write, because such a write never gets a response.
var longTimeouts = []string{"--election-timeout", "12500"}

// patientCairns gives a cairn longTimeouts. A lost write waits until the etcd has stopped and its
// successor has started.
func patientCairns(p process.Program) []string {
	if p.Kind != process.Cairn {
		return nil
	}
	return longTimeouts
}

// lingeringCairns has longTimeouts for all members. A cairn that stops passes writes on for two
// heartbeats, and an etcd on a busy disk needs more than the usual 200 ms to follow a new leader.
func lingeringCairns(p process.Program) []string {
	flags := slices.Concat(fewEntries(p), longTimeouts)
	if p.Kind == process.Cairn {
		flags = append(flags, "--heartbeat-interval", "1000")
	}
	return flags
}

// writeAll is 16 clients that write to some members all the time. No write may fail.
type writeAll struct {
	x       *mix
	pause   sync.RWMutex // locked while nobody writes
	enough  context.CancelFunc
	clients sync.WaitGroup
	written [16]int64
}

func (x *mix) writeAll(to ...int) *writeAll {
	ctx, enough := context.WithCancel(x.t.Context())
	w := &writeAll{x: x, enough: enough}
	for i := range w.written {
		kv := pb.NewKVClient(x.conns[to[i%len(to)]])
		w.clients.Go(func() {
			for ctx.Err() == nil {
				w.pause.RLock()
				_, err := kv.Put(x.ctx(), &pb.PutRequest{Key: fmt.Appendf(nil, "client%d", i)})
				w.pause.RUnlock()
				if err != nil {
					x.t.Errorf("write %d of client %d: %v", w.written[i], i, err)
					return
				}
				w.written[i]++
			}
		})
	}
	x.t.Cleanup(func() {
		enough()
		w.clients.Wait()
	})
	return w
}

// stop ends the clients, and checks that each write had its effect once.
func (w *writeAll) stop() {
	w.x.t.Helper()
	w.enough()
	w.clients.Wait()
	for i, n := range w.written {
		r, err := pb.NewKVClient(w.x.conns[0]).Range(w.x.ctx(), &pb.RangeRequest{
			Key: fmt.Appendf(nil, "client%d", i)})
		check(w.x.t, err)
		if len(r.Kvs) != 1 || r.Kvs[0].Version != n {
			w.x.t.Errorf("client %d has written %d times: %v", i, n, r.Kvs)
		}
	}
}

// watch starts a watch that requires a leader, and returns a channel that is closed when it ends.
func (x *mix) watch(to int) <-chan struct{} {
	ended := make(chan struct{})
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(x.t.Context(),
		"hasleader", "true"))
	w, err := pb.NewWatchClient(x.conns[to]).Watch(ctx)
	if err == nil {
		err = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("watched")}}})
	}
	if err == nil {
		_, err = w.Recv()
	}
	if err != nil {
		x.t.Errorf("member %d refuses a watch: %v", to, err)
	}
	go func() {
		defer close(ended)
		defer cancel()
		for err == nil {
			_, err = w.Recv()
		}
	}()
	return ended
}
