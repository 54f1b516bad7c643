package peer

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Only a POST begins a recovery, and only if the plan has no refusal.
func FuzzRecoverHandler(f *testing.F) {
	f.Add(http.MethodPost, "")
	f.Add(http.MethodPost, "it has a quorum")
	f.Add(http.MethodPut, "")
	f.Add(http.MethodGet, "<\u2028")
	f.Fuzz(func(t *testing.T, method, refusal string) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, PathRecover, nil)
		r.Method, refusal = method, strings.ToValidUTF8(refusal, "?")
		var begun, yielded bool
		w := httptest.NewRecorder()
		plan := func(context.Context, RecoveryRequest) Recovery {
			return Recovery{Refusal: refusal}
		}
		RecoverHandler(plan, func() { begun = true }, func() { yielded = true }).ServeHTTP(w, r)
		require.Equal(t, method == http.MethodPost && refusal == "", begun)
		require.Equal(t, method == http.MethodPut, yielded)
		if w.Code == http.StatusOK && !yielded {
			var got Recovery
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got))
			require.Equal(t, refusal, got.Refusal)
		}
	})
}
