package v3

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestOnlyAFirstAttemptThatGetsAnotherIDHasNoRecord(t *testing.T) {
	for _, err := range []error{wire.ErrForgotten, wire.ErrNoRepeats} {
		require.True(t, asksForAnotherID(pb.KV_Txn_FullMethodName, err))
		require.False(t, asksForAnotherID(access.RepeatTxnMethod, err), "its outcome is unknown")
	}
	for _, err := range []error{nil, wire.ErrAnswerLost, wire.ErrPermissionDenied} {
		require.False(t, asksForAnotherID(pb.KV_Txn_FullMethodName, err))
	}
}
