package access

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEveryRowIsComplete: with an incomplete row, a page would reject or accept every caller.
func TestEveryRowIsComplete(t *testing.T) {
	for name, e := range Methods {
		require.NotZero(t, e.Permission, name)
		require.NotZero(t, e.Rate, name)
	}
	for path, methods := range pages {
		require.NotEmpty(t, methods, path)
		for _, m := range methods {
			require.NotEmpty(t, m.name, path)
			require.NotZero(t, m.Permission, path)
			require.NotZero(t, m.Rate, path)
		}
	}
	for path, page := range peerPages {
		require.Contains(t, []Permission{Anyone, Member, ProvenMember, MemberOrAdministrator},
			page.Permission, path)
	}
}

// TestPagesWithoutARow: a new page needs a row that says who may use it.
func TestPagesWithoutARow(t *testing.T) {
	h := NewHTTP(nil, HTTPConfig{})
	mux := h.NewMux()
	require.PanicsWithValue(t, "access: the page /new has no row in internal/api/access/endpoints.go", func() {
		mux.Handle("/new", http.NotFoundHandler())
	})
	require.Panics(t, func() { mux.Handle("/", http.NotFoundHandler()) })
	require.Panics(t, func() { new(ProxyMux).Handle("/v3/new", http.NotFoundHandler()) })

	served := PeerPages(nil,
		http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusTeapot)
		}),
	)
	for path, want := range map[string]int{
		"/raft": http.StatusTeapot, "/raft/stream/message/1": http.StatusTeapot,
		"/cairn/image": http.StatusTeapot,
		"/new":         http.StatusNotFound, "/": http.StatusNotFound,
		"/members/new": http.StatusNotFound,
	} {
		w := httptest.NewRecorder()
		served.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		require.Equal(t, want, w.Code, path)
	}
}

// TestPeerPagesForAnyone: a sender that has not proved to be a member can only read the version,
// the members and the time.
func TestPeerPagesForAnyone(t *testing.T) {
	for _, c := range []struct {
		method, path string
		want         bool
	}{
		{"GET", "/version", true}, {"HEAD", "/members", true}, {"GET", "/raft/probing", true},
		{"POST", "/members", false}, {"GET", "/raft", false}, {"POST", "/raft/stream/message/1", false},
		{"GET", "/cairn/image", false}, {"GET", "/new", false}, {"GET", "/version/", false},
	} {
		require.Equal(t, c.want, PeerPageForAnyone(httptest.NewRequest(c.method, c.path, nil)), c)
	}
}

// bareMux matches code that serves pages without access.Mux.
var bareMux = regexp.MustCompile(`http\.(NewServeMux|ServeMux\{|HandleFunc|Handle)\b`)

// TestAllPagesAreServedThroughMux: a page on another mux would have no access check.
func TestAllPagesAreServedThroughMux(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	allowed := map[string]bool{
		"internal/server/peers.go":          true, // the peer port: PeerPages is in front of it
		"internal/api/access/pages.go":      true, // Mux
		"internal/api/access/proxypages.go": true, // ProxyMux
	}
	for _, pattern := range []string{"*.go", "internal/*.go", "internal/*/*.go",
		"internal/*/*/*.go"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		for _, f := range files {
			name, err := filepath.Rel(root, f)
			require.NoError(t, err)
			if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "internal/cli/") {
				continue
			}
			text, err := os.ReadFile(f)
			require.NoError(t, err)
			if found := bareMux.Find(text); found != nil && !allowed[filepath.ToSlash(name)] {
				t.Errorf("%s: %s: add the page to an access.Mux, which checks the caller", name, found)
			}
		}
	}
}
