package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARefusedHealHasTheReason(t *testing.T) {
	refuse := func(*http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		http.Error(w, "cannot call member 1 back", http.StatusUnauthorized)
		return w.Result(), nil
	}
	_, _, err := FetchImage(t.Context(), refuse, 1, "http://127.0.0.1:1")
	require.ErrorContains(t, err, `401 Unauthorized: "cannot call member 1 back"`)
}
