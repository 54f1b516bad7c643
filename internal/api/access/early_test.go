package access

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/wire"
)

// An etcd ends its token with the index before the login, so a member that lags needs one more
// entry than the token names.
func TestTheTokenOfAnEtcdWorksOnAMemberThatLags(t *testing.T) {
	tokens, err := token.New(token.Config{Options: "simple", TTL: time.Minute, Logger: quiet,
		Peers: func() token.Peers { return token.Peers{Early: true} }})
	require.NoError(t, err)
	defer tokens.Close()
	users := New(nil, nil, tokens, nil)
	users.AwaitApplied = func(_ context.Context, index uint64) error {
		if index > 7 {
			return errors.New("no such entry")
		}
		if index == 7 {
			tokens.Login("ann", "abcdefghijklmnop.7")
		}
		return nil
	}
	id, err := users.identify(t.Context(), "abcdefghijklmnop.6", 1)
	require.NoError(t, err)
	require.Equal(t, "ann", id.User)
	_, err = users.identify(t.Context(), "Abcdefghijklmnop.7", 1)
	require.Equal(t, wire.ErrInvalidAuthToken, err)
}
