package host

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

var (
	liveSeed  = flag.Uint64("live.seed", 1, "first seed of TestLiveCluster")
	liveSeeds = flag.Int("live.seeds", 3, "how many seeds TestLiveCluster runs")
)

// TestLiveCluster runs whole members, with all their goroutines, in virtual time. Clients write,
// read and renew leases at random members, while members crash, stop, are cut off or get slow
// disks. The simulator tests the same rules with more faults; this test adds what it leaves out:
// locks, mailboxes, Stop.
//
// The seed decides on the faults and on what clients do, not on which goroutine runs first.
func TestLiveCluster(t *testing.T) {
	for i := range *liveSeeds {
		seed := *liveSeed + uint64(i)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
				x := &live{t: t, lan: l, rng: rand.New(rand.NewPCG(seed, 0))}
				x.run(20 * time.Second)
				x.check()
			})
		})
	}
}

// live is one run.
type live struct {
	t   *testing.T
	lan *lan
	rng *rand.Rand
	// known is the newest revision that any client knows.
	known atomic.Int64
	over  atomic.Bool

	mu     sync.Mutex
	writes map[int64]string // the key and value of acknowledged writes, by revision
	reads  []liveRead
}

// liveRead is what a linearizable read has returned.
type liveRead struct {
	key   string
	rev   int64 // of the view
	value string
}

func (x *live) run(d time.Duration) {
	x.writes = map[int64]string{}
	var clients sync.WaitGroup
	for n := range 6 {
		rng := rand.New(rand.NewPCG(x.rng.Uint64(), 0))
		clients.Go(func() { x.client(n, rng) })
	}
	for n := range 3 {
		rng := rand.New(rand.NewPCG(x.rng.Uint64(), 0))
		clients.Go(func() { x.holder(int64(n+1), rng) })
	}
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(time.Duration(x.rng.IntN(2000)) * time.Millisecond)
		x.fault()
	}
	x.lan.keep(nil)
	time.Sleep(10 * time.Second)
	x.over.Store(true)
	clients.Wait()
}

// member returns a random member.
func (x *live) member(rng *rand.Rand) (id uint64, r *rig) {
	x.lan.mu.Lock()
	defer x.lan.mu.Unlock()
	ids := make([]uint64, 0, len(x.lan.rigs))
	for id := range x.lan.rigs {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	id = ids[rng.IntN(len(ids))]
	return id, x.lan.rigs[id]
}

func (x *live) fault() {
	id, r := x.member(x.rng)
	switch x.rng.IntN(5) {
	case 0: // the power goes: first nothing leaves the member any more, then its disk is as it is
		x.lan.isolate(r.h)
		disk := r.disk.Crash(x.rng.Uint64(), vfs.Loss{KeepPercent: 50, TornPercent: 20})
		x.restart(r, &rig{t: x.t, disk: disk, eng: r.eng.Crash()})
		x.lan.keep(nil)
	case 1: // stopped in good order
		next := &rig{t: x.t, disk: r.disk, eng: r.eng}
		require.NoError(x.t, r.h.Stop())
		next.eng = r.eng.Crash() // it was flushed
		x.restart(r, next)
	case 2:
		x.lan.keep(func(m *raftpb.Message) bool { return m.GetFrom() == id || m.GetTo() == id })
		time.Sleep(time.Duration(x.rng.IntN(4000)) * time.Millisecond)
		x.lan.keep(nil)
	case 3:
		r.fs.Add(vfs.Rule{Op: vfs.OpSync, Path: "wal", Times: 1 + x.rng.IntN(10),
			Delay: time.Duration(x.rng.IntN(1500)) * time.Millisecond})
	case 4:
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = r.h.MoveLeader(ctx, cluster.ID(id))
	}
}

// restart starts a member again on what it has left.
func (x *live) restart(old, next *rig) {
	_ = old.h.Stop()
	next.others = lanOthers{x.lan}
	x.lan.join(next)
}

func (x *live) client(n int, rng *rand.Rand) {
	for i := 0; !x.over.Load(); i++ {
		time.Sleep(time.Duration(rng.IntN(20_000)) * time.Microsecond)
		_, r := x.member(rng)
		key, known := fmt.Sprint("k", rng.IntN(5)), x.known.Load()
		if rng.IntN(2) == 0 {
			value := fmt.Sprintf("%d.%d", n, i)
			q := &pb.PutRequest{Key: []byte(key), Value: []byte(value)}
			res, err := r.h.ProposeMessage(context.Background(), wire.KindPut, q)
			if err == nil {
				x.answered(known, res.Rev)
				x.mu.Lock()
				x.writes[res.Rev] = key + "=" + value
				x.mu.Unlock()
			}
			continue
		}
		if r.h.Read(context.Background()) != nil {
			continue
		}
		v := r.h.KV()
		got := liveRead{key: key, rev: v.Rev()}
		if kv, _ := v.Load(v.Get(key)); kv != "" {
			got.value = kv.Fields().Value
		}
		x.answered(known, got.rev)
		x.mu.Lock()
		x.reads = append(x.reads, got)
		x.mu.Unlock()
	}
}

// answered checks that an answer is not older than what was known when the client asked.
func (x *live) answered(known, rev int64) {
	if rev < known {
		x.t.Errorf("an answer has revision %d, and %d was known before", rev, known)
	}
	for old := x.known.Load(); rev > old && !x.known.CompareAndSwap(old,
		rev); old = x.known.Load() {
	}
}

// holder holds a lease, and checks that it does not end before its time.
func (x *live) holder(id int64, rng *rand.Rand) {
	const ttl = 3
	var until time.Time // the lease lasts until then at least
	for !x.over.Load() {
		_, r := x.member(rng)
		asked := time.Now()
		seconds, err := r.h.Renew(context.Background(), id)
		switch {
		case err != nil:
		case seconds > 0:
			until = asked.Add(time.Duration(seconds) * time.Second)
		case asked.Before(until) && time.Now().Before(until):
			x.t.Errorf("lease %d is gone %v before its time", id, time.Until(until))
		default:
			q := &pb.LeaseGrantRequest{ID: id, TTL: ttl}
			if _, err := r.h.ProposeMessage(context.Background(), wire.KindLeaseGrant,
				q); err == nil {
				until = asked.Add(ttl * time.Second)
			}
		}
		time.Sleep(time.Duration(rng.IntN(1200)) * time.Millisecond)
	}
}

// check compares what clients were told with what the members hold in the end.
func (x *live) check() {
	var last *Host
	hashes := map[uint32]bool{}
	for _, r := range x.lan.rigs {
		require.NoError(x.t, r.h.Read(context.Background()), "every member serves again")
		last = r.h
	}
	rev := last.KV().Rev()
	for _, r := range x.lan.rigs {
		h, err := r.h.HashKV(context.Background(), rev)
		require.NoError(x.t, err)
		hashes[h.Hash] = true
	}
	require.Len(x.t, hashes, 1, "all members hold the same")
	at := func(key string, rev int64) (value string, mod int64) {
		res, err := last.KV().Range(&wire.RangeRequest{Key: []byte(key), Revision: rev})
		require.NoError(x.t, err)
		if len(res.KVs) == 0 {
			return "", 0
		}
		f := res.KVs[0].Fields()
		return f.Value, f.ModRevision
	}
	for rev, want := range x.writes {
		key := want[:2]
		value, mod := at(key, rev)
		require.Equal(x.t, want, key+"="+value, "acknowledged at revision %d", rev)
		require.Equal(x.t, rev, mod)
	}
	for _, r := range x.reads {
		value, _ := at(r.key, r.rev)
		require.Equal(x.t, value, r.value, "%s at revision %d", r.key, r.rev)
	}
	require.Greater(x.t, len(x.writes), 100)
	require.Greater(x.t, len(x.reads), 100)
}

// lanOthers asks the members of a lan.
type lanOthers struct{ lan *lan }

func (o lanOthers) host(url string) (*Host, error) {
	o.lan.mu.Lock()
	defer o.lan.mu.Unlock()
	for _, r := range o.lan.rigs {
		if m, ok := r.h.View().Cluster.Member(r.h.MemberID()); ok && slices.Contains(m.PeerURLs,
			url) {
			return r.h, nil
		}
	}
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Renew(ctx context.Context, url string, lease int64) (int64, error) {
	h, err := o.host(url)
	if err != nil || !h.IsLeader() {
		return 0, wire.ErrNotLeader
	}
	return h.Renew(ctx, lease)
}

func (o lanOthers) TimeToLive(
	context.Context, string, int64, bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Promote(context.Context, string, cluster.ID) ([]cluster.Member, error) {
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Version(context.Context, string) (server, cluster string, err error) {
	return "3.7.0", "3.7.0", nil
}

func (o lanOthers) HashKV(
	ctx context.Context, url string, _ cluster.ID, rev int64,
) (*pb.HashKVResponse, error) {
	h, err := o.host(url)
	if err != nil {
		return nil, err
	}
	x, err := h.HashKV(ctx, rev)
	return &pb.HashKVResponse{Hash: x.Hash, HashRevision: x.Rev, CompactRevision: x.CompactRev}, err
}
