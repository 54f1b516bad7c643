package token

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func isValid(t *testing.T, p Provider, token string) bool {
	_, err := p.Identify(t.Context(), token, 1)
	return err == nil
}

func TestASignOutEndsBothFormsOfOneSimpleToken(t *testing.T) {
	const early, exact, other = "abcdefghijklmnop.6", "abcdefghijklmnop.7", "Abcdefghijklmnop.8"
	for _, used := range []string{early, exact} {
		s, _ := newTestSimple(t)
		s.peers = func() Peers { return Peers{Early: true} }
		s.Login("ann", exact)
		s.Login("ann", other)
		require.True(t, isValid(t, s, used))
		s.Logout("", s.SignOutText(used))
		s.Logout("", s.SignOutText(used))
		require.False(t, isValid(t, s, early))
		require.False(t, isValid(t, s, exact))
		require.True(t, isValid(t, s, other))
	}
}

func TestASignOutEndsOneJWT(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte("secret"), 0o600))
	p, err := New(Config{Options: "jwt,sign-method=HS256,priv-key=" + key, Logger: quiet()})
	require.NoError(t, err)
	ended, err := p.Issue("ann", 1, "")
	require.NoError(t, err)
	other, err := p.Issue("ann", 1, "")
	require.NoError(t, err)
	require.Regexp(t, `^[0-9a-f]{32}@\d{10}$`, p.SignOutText(ended))
	p.Logout("", p.SignOutText(ended))
	require.False(t, isValid(t, p, ended))
	require.True(t, isValid(t, p, other))
}

func TestSignOutsHaveABound(t *testing.T) {
	s := newSignOuts()
	for i := range int64(maxSignOuts + 1) {
		s.apply(signOut{strconv.FormatInt(i, 10), 100 + i}.String(), time.Unix(100, 0))
	}
	require.Len(t, s.names, maxSignOuts)
	require.NotContains(t, s.names, "0")
	texts := s.current(time.Unix(101, 0))
	require.Len(t, strings.Fields(texts[0]), signOutsInEntry)
	require.Len(t, strings.Fields(strings.Join(texts, " ")), maxSignOuts)

	names := s.apply("a@2000000 damaged b@2000000 a@2000000", time.Unix(1e6, 0))
	require.Equal(t, []string{"a", "b", "a"}, names)
	require.Len(t, s.names, 2)
	require.Equal(t, []string{"a@2000000 b@2000000"}, s.current(time.Unix(1e6, 0)))
}
