package v2

import (
	"context"
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestAClientThatLeavesIsNoFailedRequest(t *testing.T) {
	m := newKeyMetrics()
	m.begun(http.MethodGet, true)(context.Canceled)
	m.begun(http.MethodPut, false)(failure(context.Canceled))
	require.Zero(t, testutil.CollectAndCount(m.failed))

	m.begun(http.MethodPut, false)(failure(wire.ErrStopped))
	require.Equal(t, 1, testutil.CollectAndCount(m.failed))
}
