package token

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/auth"
)

func TestASimpleTokenHasAPrefixAndANumber(t *testing.T) {
	prefix := strings.Repeat("a", prefixLetters)
	for text, want := range map[string]bool{
		prefix + ".7": true, prefix + ".x": false, "a.7": false,
	} {
		_, _, ok := split(text)
		require.Equal(t, want, ok, text)
	}
}

func TestEachLetterCanBeInAToken(t *testing.T) {
	s, _ := newTestSimple(t)
	var all string
	for range 1000 {
		prefix, err := s.Prefix()
		require.NoError(t, err)
		all += prefix
	}
	for _, letter := range letters {
		require.True(t, strings.ContainsRune(all, rune(letter)), "%c", letter)
	}
}

func newSigned(t *testing.T, ttl string, log *slog.Logger) *signed {
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret, []byte("a secret of many bytes"), 0o600))
	s, err := newJWT(map[string]string{"sign-method": "HS256", "priv-key": secret, "ttl": ttl}, log)
	require.NoError(t, err)
	return s
}

func TestOnlyATTLWithoutTimeCausesAWarning(t *testing.T) {
	for ttl, warns := range map[string]bool{"0s": true, "1s": false} {
		var log bytes.Buffer
		newSigned(t, ttl, slog.New(slog.NewTextHandler(&log, nil)))
		require.Equal(t, warns, strings.Contains(log.String(), "expires at once"), ttl)
	}
}

// The table of users then refuses it as outdated, so that the client logs in again.
func TestAJWTMayHaveTheRevisionZero(t *testing.T) {
	s := newSigned(t, "1h", quiet())
	text, err := s.Issue("ann", 0, "")
	require.NoError(t, err)
	id, err := s.Identify(t.Context(), text, 5)
	require.NoError(t, err)
	require.Equal(t, auth.Identity{User: "ann"}, id)
}
