package token

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestEarlyTokens(t *testing.T) {
	const prefix, exact, early = "abcdefghijklmnop", "abcdefghijklmnop.7", "abcdefghijklmnop.6"
	for name, c := range map[string]struct {
		peers    Peers
		issued   string
		accepted bool // the early token
	}{
		"only this release":     {Peers{}, exact, false},
		"an old cairn":          {Peers{Exact: true}, exact, false},
		"an etcd":               {Peers{Early: true}, early, true},
		"an etcd, an old cairn": {Peers{Early: true, Exact: true}, exact, true},
		"a silent peer":         {Peers{Unknown: true}, exact, true},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := newTestSimple(t)
			s.peers = func() Peers { return c.peers }
			identify := func(token string) error {
				_, err := s.Identify(t.Context(), token, 1)
				return err
			}
			require.Equal(t, &NotApplied{Index: 6, OrNext: c.peers.Early}, identify(early))
			s.Login("ann", exact)
			require.Equal(t, c.issued, s.ForClient(exact))

			c.peers = Peers{} // a token outlives the last etcd
			require.NoError(t, identify(exact))
			require.Equal(t, c.accepted, identify(early) == nil)
			for _, bad := range []string{prefix + ".5", prefix + ".8", prefix + ".06",
				"Abcdefghijklmnop.6"} {
				require.ErrorIs(t, identify(bad), wire.ErrInvalidAuthToken, bad)
			}
			s.Logout("ann", "")
			require.ErrorIs(t, identify(early), wire.ErrInvalidAuthToken)
		})
	}
}

func TestALoginBeforeTheFirstEtcdGetsATokenThatWorks(t *testing.T) {
	s, _ := newTestSimple(t)
	s.Login("ann", "abcdefghijklmnop.7")
	s.peers = func() Peers { return Peers{Early: true} }
	_, err := s.Identify(t.Context(), s.ForClient("abcdefghijklmnop.7"), 1)
	require.NoError(t, err)
}
