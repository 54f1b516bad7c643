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

func TestNoWebPageBeginsARecovery(t *testing.T) {
	for origin, want := range map[string]bool{
		"":                     true,
		"https://site.example": false,
		"null":                 false,
		"http://example.com":   false, // the Host of the request, as after DNS rebinding
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, PathRecover, nil)
		if origin != "" {
			r.Header.Set("Origin", origin)
		}
		var begun bool
		RecoverHandler(func(context.Context, RecoveryRequest) Recovery { return Recovery{} },
			func() { begun = true }, nil).ServeHTTP(httptest.NewRecorder(), r)
		require.Equal(t, want, begun, origin)
	}
}

// Only a POST without an Origin begins a recovery, and only if the plan has no refusal.
func FuzzRecoverHandler(f *testing.F) {
	f.Add(http.MethodPost, "", "")
	f.Add(http.MethodPost, "", "it has a quorum")
	f.Add(http.MethodPut, "null", "")
	f.Add(http.MethodGet, "", "<\u2028")
	f.Fuzz(func(t *testing.T, method, origin, refusal string) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, PathRecover, nil)
		r.Method, refusal = method, strings.ToValidUTF8(refusal, "?")
		r.Header.Set("Origin", origin)
		var begun, yielded bool
		w := httptest.NewRecorder()
		plan := func(context.Context, RecoveryRequest) Recovery {
			return Recovery{Refusal: refusal}
		}
		RecoverHandler(plan, func() { begun = true }, func() { yielded = true }).ServeHTTP(w, r)
		require.Equal(t, method == http.MethodPost && origin == "" && refusal == "", begun)
		require.Equal(t, method == http.MethodPut && origin == "", yielded)
		if w.Code == http.StatusOK && !yielded {
			var got Recovery
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got))
			require.Equal(t, refusal, got.Refusal)
		}
	})
}
