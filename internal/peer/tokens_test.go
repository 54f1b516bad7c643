package peer

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestWhichTokensAPeerAccepts(t *testing.T) {
	for _, c := range []struct {
		version, level string
		want           [3]bool // early, exact, unknown
	}{
		{"", "", [3]bool{false, false, true}},
		{"3.5.2", "", [3]bool{false, true, false}},
		{"3.5.3", "", [3]bool{true, false, false}},
		{"3.7.3", "", [3]bool{true, false, false}},
		{"3.7.3", "4", [3]bool{}},
	} {
		var tr Transport
		p, h := new(peer), http.Header{}
		tr.peers.Store(&map[cluster.ID]*peer{2: p})
		h.Set(headerVersion, c.version)
		h.Set(headerLevel, c.level)
		if c.version != "" {
			p.readCapabilities(h)
		}
		early, exact, unknown := tr.Tokens()
		require.Equal(t, c.want, [3]bool{early, exact, unknown}, c)
	}
}

func TestAPeerThatIsNoMemberDoesNotChooseTheTokens(t *testing.T) {
	var tr Transport
	p, h := &peer{temporary: true}, http.Header{}
	tr.peers.Store(&map[cluster.ID]*peer{2: p})
	h.Set(headerVersion, "3.5.2")
	p.readCapabilities(h)
	early, exact, unknown := tr.Tokens()
	require.False(t, early || exact || unknown)
}
