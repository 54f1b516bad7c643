package admin

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/survey"
)

// Gates knows whether a member serves its clients yet.
type Gates interface {
	// Closed is zero if it does.
	Closed() survey.Gate
	// WaitIsOver returns a channel that is closed when clients need not wait any longer.
	WaitIsOver() <-chan struct{}
}

// Guard answers the requests that come before the member is ready. Pages about the process itself
// are always served.
func Guard(gates Gates, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		closed := gates.Closed()
		reason := closed.Reason
		switch path := q.URL.Path; {
		case reason == "" || aboutProcess(path):
			next.ServeHTTP(w, q)
		case path == "/health":
			b, err := json.Marshal(condition{Health: "false", Reason: reason})
			if err != nil {
				b = []byte(reason)
			}
			notReady(w, string(b))
		case path == "/readyz" || strings.HasPrefix(path, "/readyz/"):
			// Programs read the first line, and expect etcd's form of a check in each line.
			notReady(w, "[-]ready failed: "+reason+"\n[-]gate failed: "+closed.Name+" is closed")
		default:
			select {
			case <-gates.WaitIsOver():
			case <-q.Context().Done():
				return
			}
			reason = gates.Closed().Reason
			if reason != "" {
				notReady(w, "this member does not serve clients yet: "+reason)
				return
			}
			next.ServeHTTP(w, q)
		}
	})
}

// aboutProcess reports whether a page is useful while the member waits for others.
func aboutProcess(path string) bool {
	return path == "/version" || path == "/metrics" || path == survey.Path ||
		strings.HasPrefix(path, "/livez") || strings.HasPrefix(path, "/debug/")
}

func notReady(w http.ResponseWriter, text string) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, text, http.StatusServiceUnavailable)
}
