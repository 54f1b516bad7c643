package peer

import (
	"context"
	"net/http"
	"net/http/httptest"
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
		RecoverHandler(func(context.Context, bool) Recovery { return Recovery{} },
			func() { begun = true }, nil).ServeHTTP(httptest.NewRecorder(), r)
		require.Equal(t, want, begun, origin)
	}
}
