package bootstrap

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The paths are those of version 1, and do not change.
func TestARollCallAnswersOnlyItsOwnCluster(t *testing.T) {
	members := []cluster.Member{{ID: 0xa}, {ID: 0xb}}
	call := &RollCall{Cluster: &Cluster{ID: 0xc, Me: members[0], Members: members}}
	for path, want := range map[string]int{
		"/cairn/restoring/1/c/b/a": http.StatusNoContent,
		"/cairn/restoring/1/d/b/a": http.StatusServiceUnavailable,
		"/cairn/restoring/1/c/e/a": http.StatusServiceUnavailable,
		"/cairn/restoring/1/c/a/b": http.StatusServiceUnavailable,
	} {
		w := httptest.NewRecorder()
		call.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		require.Equal(t, want, w.Code, path)
	}
}
