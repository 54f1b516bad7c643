package retry_test

import (
	"context"
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// console/test/outcome.test.mjs reads the same cases.
func TestOnlyALostAnswerLeavesTheOutcomeOpen(t *testing.T) {
	text, err := os.ReadFile("testdata/outcomes.json")
	require.NoError(t, err)
	var cases []struct {
		Code    codes.Code
		Unknown bool
		Message string
	}
	require.NoError(t, json.Unmarshal(text, &cases))
	require.NotEmpty(t, cases)
	for _, c := range cases {
		sent := status.Error(c.Code, c.Message)
		require.Equal(t, c.Unknown, retry.OutcomeUnknown(sent), c.Message)
		require.Equal(t, c.Unknown, retry.OutcomeUnknown(rpctypes.Error(sent)), c.Message)
	}
	require.True(t, retry.OutcomeUnknown(context.DeadlineExceeded))
	require.False(t, retry.OutcomeUnknown(nil))
}
