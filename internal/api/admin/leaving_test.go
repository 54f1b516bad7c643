package admin

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/apitest"
)

func TestAProbeThatLeavesIsNoFailureOfTheMember(t *testing.T) {
	m := apitest.NewMember(t)
	m.ReadErr = context.Canceled
	s := newSite(t, m, nil)
	left, leave := context.WithCancel(t.Context())
	leave()
	for _, path := range []string{"/health", "/readyz"} {
		w := httptest.NewRecorder()
		s.handler.ServeHTTP(w, httptest.NewRequestWithContext(left, "GET", path, nil))
		require.Equal(t, 503, w.Code, path)
	}

	require.True(t, s.metric("etcd_server_health_failures 0"))
	require.NotRegexp(t, `status="error".*\} [1-9]`, s.do("GET", "/metrics").Body.String())
}
