package v3

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// translated is a provider whose clients get another token than the log has.
type translated struct{ named }

func (translated) Prefix() (string, error)       { return "abcdefghijklmnop", nil }
func (translated) ForClient(token string) string { return "for " + token }

func TestALoginReturnsTheTokenInTheFormForTheClient(t *testing.T) {
	m := newMember(t)
	m.addUsers(t)
	s := newTestServer(t, m, func(c *Config) { c.Users.Tokens = translated{} })
	token, err := s.Login(t.Context(), "ann")
	require.NoError(t, err)
	require.Equal(t, fmt.Sprint("for abcdefghijklmnop.", m.index), token)
}
