//go:build long

package machine

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestTwins gives one log to two machines. The plain one has no eviction, no marks and no saved
// index. The other one has all of them on the real engine, and loses power and gets snapshots.
func TestTwins(t *testing.T) { runTwins(t, 0, 1, 20) }

func runTwins(t *testing.T, from, to, rounds int) {
	total := map[string]int{}
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &twins{t: t, r: rand.New(rand.NewPCG(uint64(seed), 1)), fs: vfstest.NewMemory(),
				count: total, answers: map[uint64]string{}}
			w.run(rounds)
		})
	}
	t.Log(total)
}

type twins struct {
	t       *testing.T
	r       *rand.Rand
	count   map[string]int
	log     []*raftpb.Entry
	answers map[uint64]string
	plain   *Machine
	fs      *vfstest.Memory
	eng     *pebble.Engine
	m       *Machine
	keys    int
	pad     string
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func (w *twins) openEngine(fs *vfstest.Memory) *pebble.Engine {
	e, err := pebble.Open(fs, "db", pebble.Options{MemTableSize: 64 << 10, CacheSize: 1 << 20})
	require.NoError(w.t, err)
	return e
}

func (w *twins) open() {
	var err error
	w.m, err = Open(Config{Keyspace: mvcc.Options{
		Memory:        pick[int64](w.r, 1, 64<<10, 1<<20, 32<<20, 1<<30),
		Recent:        pick[int64](w.r, 0, 1, 4<<10, 1<<20),
		SaveAfter:     pick[int64](w.r, 20, 500),
		JournalFrom:   pick[int64](w.r, 1, 1, 1500, 0),
		LargeDeletion: pick(w.r, 2, 64, 512, 1<<30),
		Parallel: func(n int, f func(int)) {
			var wg sync.WaitGroup
			for i := range n {
				wg.Go(func() { f(i) })
			}
			wg.Wait()
		}}}, w.eng)
	require.NoError(w.t, err)
}

func (w *twins) key(i int) []byte { return fmt.Appendf(nil, "k%s%05d", w.pad, i) }

func (w *twins) span() (key, end []byte) {
	lo := w.r.IntN(w.keys)
	switch n := pick(w.r, 0, 0, 3, 30, 300, 3000, -1); n {
	case 0:
		return w.key(lo), nil
	case -1:
		return w.key(lo), []byte{0}
	default:
		return w.key(lo), w.key(lo + n)
	}
}

func (w *twins) lease() int64 { return pick[int64](w.r, 0, 0, 1, 2, 3) }

func (w *twins) put(i int, lease int64) *pb.PutRequest {
	p := &pb.PutRequest{Key: w.key(i), Lease: lease, PrevKv: w.r.IntN(20) == 0}
	n := pick(w.r, 0, 5, 20, 33, 100, 100, 600)
	if w.r.IntN(300) == 0 {
		n = 20000
	}
	p.Value = bytes.Repeat([]byte{byte('a' + w.r.IntN(26))}, n)
	return p
}

func (w *twins) rangeOf() *pb.RangeRequest {
	q := &pb.RangeRequest{Limit: pick[int64](w.r, 0, 0, 1, 50), KeysOnly: w.r.IntN(6) == 0,
		SortOrder:  pb.RangeRequest_SortOrder(w.r.IntN(3)),
		SortTarget: pb.RangeRequest_SortTarget(pick(w.r, 0, 0, 0, 1, 2, 3, 4))}
	q.Key, q.RangeEnd = w.span()
	if v := w.plain.View().KV; w.r.IntN(2) == 0 {
		lo := max(v.CompactRev(), 1)
		q.Revision = lo + w.r.Int64N(v.Rev()-lo+1)
	}
	return q
}

func (w *twins) op() *pb.RequestOp {
	switch w.r.IntN(4) {
	case 0:
		d := &pb.DeleteRangeRequest{PrevKv: w.r.IntN(2) == 0}
		d.Key, d.RangeEnd = w.span()
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: d}}
	case 1:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: w.rangeOf()}}
	}
	p := w.put(w.r.IntN(w.keys), w.lease())
	if w.r.IntN(5) == 0 {
		p.IgnoreValue, p.Value = true, nil
	} else if w.r.IntN(5) == 0 {
		p.IgnoreLease, p.Lease = true, 0
	}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: p}}
}

func (w *twins) command() (wire.Kind, proto.Message) {
	switch x := w.r.IntN(100); {
	case x < 30:
		return wire.KindPut, w.put(w.r.IntN(pick(w.r, 10, w.keys)), w.lease())
	case x < 62:
		t, lo, step, lease := &pb.TxnRequest{}, w.r.IntN(w.keys), pick(w.r, 1, 1, 7), w.lease()
		for i := range pick(w.r, 10, 100, 400) {
			t.Success = append(t.Success, &pb.RequestOp{
				Request: &pb.RequestOp_RequestPut{RequestPut: w.put(lo+i*step, lease)}})
		}
		return wire.KindTxn, t
	case x < 74:
		t := &pb.TxnRequest{}
		if w.r.IntN(3) == 0 {
			c := &pb.Compare{Target: pb.Compare_VALUE,
				Result:      pb.Compare_CompareResult(w.r.IntN(4)),
				TargetUnion: &pb.Compare_Value{Value: []byte("m")}}
			c.Key, c.RangeEnd = w.span()
			t.Compare = append(t.Compare, c)
		}
		for range 1 + w.r.IntN(5) {
			t.Success, t.Failure = append(t.Success, w.op()), append(t.Failure, w.op())
		}
		return wire.KindTxn, t
	case x < 80:
		d := &pb.DeleteRangeRequest{PrevKv: w.r.IntN(2) == 0}
		d.Key, d.RangeEnd = w.span()
		return wire.KindDeleteRange, d
	case x < 91:
		return wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1 + w.r.Int64N(3), TTL: 100}
	case x < 95:
		return wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1 + w.r.Int64N(3)}
	}
	return wire.KindCompaction,
		&pb.CompactionRequest{Revision: w.plain.View().KV.Rev() - pick[int64](w.r, 0, 1, 5, 30)}
}

func sumOf(res *mvcc.Result) string {
	if res == nil {
		return "-"
	}
	h := crc32.NewIEEE()
	for _, kv := range res.KVs {
		f := kv.Fields()
		if res.Strip != mvcc.StripNothing {
			f.Value = ""
		}
		_, _ = h.Write(wire.AppendKV(nil, &f))
	}
	return fmt.Sprint(len(res.KVs), res.Count, res.More, h.Sum32())
}

func answerOf(r *Result) string {
	s := fmt.Sprint(r.Err, r.Rev, r.Deleted, crc32.ChecksumIEEE(r.Prev.Bytes()), sumOf(r.PrevKVs))
	if r.Txn != nil {
		for _, op := range r.Txn.Ops {
			s += fmt.Sprint("|", r.Txn.Succeeded, op.Rev, op.Deleted,
				crc32.ChecksumIEEE(op.Prev.Bytes()), sumOf(op.Range), sumOf(op.PrevKVs))
		}
	}
	return s
}

func (w *twins) propose() {
	kind, q := w.command()
	body, err := proto.Marshal(q)
	require.NoError(w.t, err)
	index := uint64(len(w.log) + 1)
	e := &raftpb.Entry{Term: new(uint64(2)), Index: &index,
		Data: wire.AppendCommand(nil, &wire.Command{ID: index, Kind: kind, Body: body})}
	w.log = append(w.log, e)
	var eff Effects
	require.NoError(w.t, w.plain.Apply([]*raftpb.Entry{e}, &eff))
	w.answers[index] = answerOf(&eff.Results[0])
	for _, _, due := w.plain.Compaction(); due; _, _, due = w.plain.Compaction() {
		_, _, err := w.plain.CompactStep(10000)
		require.NoError(w.t, err)
	}
}

func (w *twins) upkeep() {
	for range pick(w.r, 0, 1, 5, 50, 300) {
		if _, _, due := w.m.Compaction(); due && w.r.IntN(2) == 0 {
			_, _, err := w.m.CompactStep(pick(w.r, 3, 50, 250))
			require.NoError(w.t, err)
		}
		w.m.Tick()
		if w.m.IndexDue(true) {
			saved, err := w.m.IndexStep(pick(w.r, 1, 3, 50), true)
			require.NoError(w.t, err)
			if saved {
				w.count["saves"]++
			}
		}
	}
}

func (w *twins) catchUp() {
	for at := int(w.m.Applied()); at < len(w.log); at = int(w.m.Applied()) {
		eff := Effects{Postpone: true}
		require.NoError(w.t, w.m.Apply(w.log[at:min(len(w.log), at+1+w.r.IntN(8))], &eff))
		if w.m.kv.Sweeping() {
			w.count["batches with marks"]++
		}
		records := w.eng.View()
		w.upkeep()
		for i := range eff.Results {
			r := &eff.Results[i]
			for r.Postponed != nil {
				w.count["postponed reads"]++
				require.NoError(w.t, r.ReadNext(records))
			}
			if !r.Omitted {
				require.Equal(w.t, w.answers[r.ID], answerOf(r), "entry %d", r.ID)
			}
		}
		records.Release()
	}
}

func (w *twins) compare() {
	a, b := w.plain.View(), w.m.View()
	require.Equal(w.t, a.KV.Rev(), b.KV.Rev())
	require.Equal(w.t, a.KV.CompactRev(), b.KV.CompactRev())
	require.Equal(w.t, a.KV.Bytes(wire.Range{}), b.KV.Bytes(wire.Range{}))
	for id := range int64(4) {
		require.Equal(w.t, a.Leases.Keys(id), b.Leases.Keys(id), "lease %d", id)
	}
	for i := range 5 {
		x := w.rangeOf()
		if i == 0 {
			x.Key, x.RangeEnd, x.Limit = []byte{0}, []byte{0}, 0
		}
		body, _ := proto.Marshal(x)
		q, _ := wire.ParseRangeRequest(body)
		ra, err := a.KV.Range(&q)
		require.NoError(w.t, err)
		rb, err := b.KV.Range(&q)
		require.NoError(w.t, err, "%v", x)
		require.Equal(w.t, sumOf(&ra), sumOf(&rb), "%v", x)
	}
	r := wire.ParseRange(w.span())
	from := max(a.KV.CompactRev()+1, a.KV.Rev()-20, 1)
	history := func(v mvcc.View) (n int, sum uint32) {
		for next := from; next <= v.Rev(); {
			var err error
			next, err = v.History(r, next, v.Rev(), 7, true, func(c wire.Change) bool {
				n++
				sum = crc32.Update(sum, castagnoli, fmt.Append(nil, c.Rev, c.KV, c.Prev))
				return true
			})
			require.NoError(w.t, err)
		}
		return n, sum
	}
	require.Equal(w.t, fmt.Sprint(history(a.KV)), fmt.Sprint(history(b.KV)), "history %v", r)
	hash := func(m *Machine) KVHash {
		records := m.eng.View()
		defer records.Release()
		h, err := m.View().HashKV(records, 0)
		require.NoError(w.t, err)
		return h
	}
	if h := hash(w.plain); !h.Unsteady {
		require.Equal(w.t, h, hash(w.m))
	}
}

// transfer sends the database as a stream.
func (w *twins) transfer() {
	var stream bytes.Buffer
	v := w.eng.View()
	require.NoError(w.t, snapshot.WriteState(context.Background(), &stream, v,
		snapshot.Form{Stream: true}))
	v.Release()
	require.NoError(w.t, w.eng.Close())
	w.fs = vfstest.NewMemory()
	w.eng = w.openEngine(w.fs)
	require.NoError(w.t, snapshot.LoadStream(context.Background(), &stream, w.eng))
	w.count["transfers"]++
	w.open()
}

func (w *twins) run(rounds int) {
	w.keys, w.pad = pick(w.r, 300, 3000), strings.Repeat("x", pick(w.r, 0, 40, 300))
	var err error
	w.plain, err = Open(Config{Keyspace: mvcc.Options{LargeDeletion: 1 << 30}}, mem.New())
	require.NoError(w.t, err)
	w.eng = w.openEngine(w.fs)
	require.NoError(w.t, vfs.SyncDir(w.fs, "/"))
	defer func() { _ = w.eng.Close() }()
	w.open()
	for range rounds {
		for range 1 + w.r.IntN(10) {
			w.propose()
		}
		w.catchUp()
		switch w.r.IntN(8) {
		case 0:
			require.NoError(w.t, w.eng.Flush())
			fallthrough
		case 1, 2:
			w.count["power losses"]++
			after := w.fs.Crash(w.r.Uint64(), vfstest.Loss{KeepPercent: pick(w.r, 0, 50, 100)})
			require.NoError(w.t, w.eng.Close())
			w.fs, w.eng = after, w.openEngine(after)
			w.open()
			w.catchUp()
		case 3:
			w.transfer()
		case 4:
			if w.r.IntN(4) == 0 {
				require.NoError(w.t, w.eng.Defragment(context.Background()))
			}
		}
		w.compare()
	}
	compactAll(w.t, w.m)
	all := func(e engine.Engine) (n int, sum uint32) {
		require.NoError(w.t, e.Scan(engine.Key, nil, nil, func(k, v []byte) bool {
			n, sum = n+1, crc32.Update(crc32.Update(sum, castagnoli, k), castagnoli, v)
			return true
		}))
		return n, sum
	}
	require.Equal(w.t, fmt.Sprint(all(w.plain.eng)), fmt.Sprint(all(w.eng)), "records at the end")
}
