package admin

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	// FoundPath is where "cairn cluster init" permits a founding. The number is the version.
	FoundPath = "/cairn/found/1"
	// FoundAnew is the query by which it gives up the data of an earlier cluster.
	FoundAnew = "anew"
)

// JoinerPages returns the pages of a member that has no cluster yet. It is alive, and not ready.
func JoinerPages(reason func() string, found http.HandlerFunc, metrics http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path, text := r.URL.Path, survey.ErrJoiner.Error()+": "+reason(); {
		case strings.HasPrefix(path, "/livez"):
			_, _ = io.WriteString(w, "ok\n")
		case path == FoundPath && r.Method == http.MethodPut:
			found(w, r)
		case path == "/metrics":
			metrics.ServeHTTP(w, r)
		case path == "/health":
			b, _ := json.Marshal(condition{Health: "false", Reason: text}) // two texts
			notReady(w, string(b))
		default:
			notReady(w, text)
		}
	})
}
