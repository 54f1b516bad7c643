package machine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

type countedView struct {
	engine.View
	records *int
}

func (v countedView) Get(s engine.Space, key []byte) ([]byte, bool, error) {
	*v.records++
	return v.View.Get(s, key)
}

func (v countedView) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	return v.View.Scan(s, lo, hi, func(key, value []byte) bool {
		*v.records++
		return fn(key, value)
	})
}

// prepare returns the number of records that it has read.
func prepare(t *testing.T, m *Machine) (records int) {
	read := m.PrepareCompaction(func(v engine.View) engine.View { return countedView{v, &records} })
	require.NoError(t, read())
	return records
}

func hashAt(m *Machine, rev int64) (KVHash, error) {
	compute, err := m.View().Hasher(rev, nil)
	if err != nil {
		return KVHash{}, err
	}
	records := m.eng.View()
	defer records.Release()
	return compute(records)
}

func TestACompactionReadsOnlyWhatHasChanged(t *testing.T) {
	m, err := Open(Config{}, mem.New())
	require.NoError(t, err)
	round := func(puts int) int {
		for i := range puts {
			applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, i)})
		}
		applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: m.kv.Rev()})
		defer compactAll(t, m)
		return prepare(t, m)
	}
	require.Equal(t, 1000, round(1000))
	require.Equal(t, 1+10+10, round(10), "the last compacted revision, the new and the old records")
}

func TestTheHashFromBeforeACompactionIsComputedLater(t *testing.T) {
	for seed := range uint64(24) {
		rnd, options := rand.New(rand.NewPCG(seed, 1)), mvcc.Options{LargeDeletion: 4}
		short := seed%4 == 3
		if short {
			options.Memory = 30 * removedShare * mvcc.RemovedBytes
		}
		m, err := Open(Config{Keyspace: options}, mem.New())
		require.NoError(t, err)
		for range seed % 3 {
			changeAtRandom(t, m, rnd)
			b := m.eng.NewBatch()
			require.NoError(t, errors.Join(m.kv.Raise(b, 100), m.eng.Commit(b)))
			m, err = Open(m.cfg, m.eng)
			require.NoError(t, err)
			compactAll(t, m)
		}

		var before []KVHash
		askOne := func() {
			i := rnd.IntN(len(before))
			got, err := hashAt(m, before[i].Rev)
			switch {
			case i < len(before)-keepHashes, short && err != nil:
				require.Equal(t, wire.ErrCompacted, err)
			default:
				require.Equal(t, before[i], got, "seed %d: %v", seed, err)
			}
		}
		for round := range 20 {
			changeAtRandom(t, m, rnd)
			hash, err := hashAt(m, m.kv.Rev()-rnd.Int64N(4))
			require.NoError(t, err)
			applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: hash.Rev})
			prepare(t, m)
			_, done, err := m.CompactStep(2)
			require.NoError(t, err)
			if !done && round > 0 {
				askOne()
			}
			compactAll(t, m)
			before = append(before, hash)
			askOne()
		}
	}
}

func changeAtRandom(t *testing.T, m *Machine, rnd *rand.Rand) {
	key := func() []byte { return []byte{byte(1 + rnd.IntN(60))} }
	for range 5 + rnd.IntN(30) {
		value := bytes.Repeat(key(), rnd.IntN(1+rnd.IntN(9000)))
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: key(), Value: value})
		applyOne(t, m, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: key()})
	}
	if rnd.IntN(4) == 0 {
		applyOne(t, m, wire.KindDeleteRange,
			&pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	}
}

// Members of all later releases compare this number.
func TestTheDigestOfTheKeyspaceIsFixed(t *testing.T) {
	for _, large := range []int{2, 1000} {
		m, err := Open(Config{Keyspace: mvcc.Options{LargeDeletion: large}}, mem.New())
		require.NoError(t, err)
		applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 100})
		for i := range 100 {
			applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, i), Value: []byte("v"),
				Lease: int64(min(1, i%9))})
		}
		applyOne(t, m, wire.KindDeleteRange,
			&pb.DeleteRangeRequest{Key: []byte("7"), RangeEnd: []byte{0}})
		applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
		applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: 5})

		report, err := m.View().DigestReport(0, m.Applied())
		require.NoError(t, err)
		require.Equal(t, uint32(0xe141ef68), report.Keyspace)
	}
}

func TestTheListsOfCompactionsHaveOneBound(t *testing.T) {
	var past pastCompactions
	for range 3 {
		past = past.with(pastCompaction{listed: true, removed: make([]mvcc.Removed, 4)}, 8)
	}
	require.Zero(t, past[0])
	require.Len(t, past[1].removed, 4)
}
