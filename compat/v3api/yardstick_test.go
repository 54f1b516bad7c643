package v3api

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// Most users come from these versions.
func TestRandomRequestsAgainst35And36(t *testing.T) {
	process.NeedMatrix(t)
	for version, y := range yardsticks {
		etcd, err := process.BuildEtcd(version)
		require.NoError(t, err)
		for seed := *seeds; seed < *seeds+uint64(*runs); seed++ {
			t.Run(fmt.Sprintf("%s/seed=%d", version, seed), func(t *testing.T) {
				t.Parallel()
				r, err := newRun(seed, start(t, etcd), start(t, cairnProgram), y.settings,
					differencesBefore37)
				require.NoError(t, err)
				r.forget, r.crashEvery = y.forget, *crash
				compareRun(t, r, *ops)
			})
		}
	}
}

// These versions leave out the reads of a transaction for which no client waits. So they do not see
// that a read makes the whole transaction fail.
func TestARefusedTransactionAfterACrashAgainst35And36(t *testing.T) {
	process.NeedMatrix(t)
	require.False(t, crashRevivesRefusedPut(t, cairnProgram, (*side).crash))
	for version := range yardsticks {
		etcd, err := process.BuildEtcd(version)
		require.NoError(t, err)
		require.True(t, crashRevivesRefusedPut(t, etcd, (*side).crash), version)
		require.False(t, crashRevivesRefusedPut(t, etcd, (*side).commitAndCrash), version)
	}
}

func crashRevivesRefusedPut(t *testing.T, p process.Program, crash func(*side) error) bool {
	s := start(t, p)
	// The flag keeps the transaction out of the database. The first start needs a commit.
	s.server.Args = append(s.server.Args, "--backend-batch-interval=1h")
	require.NoError(t, s.crash())
	key := []byte("refused")
	futureRead := &pb.RangeRequest{Key: key, Revision: 99}
	_, err := pb.NewKVClient(s.conn).Txn(t.Context(), &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: futureRead}},
	}})
	require.ErrorContains(t, err, "future revision")
	require.NoError(t, crash(s))
	found, err := pb.NewKVClient(s.conn).Range(t.Context(), &pb.RangeRequest{Key: key})
	require.NoError(t, err)
	return found.Count == 1
}
