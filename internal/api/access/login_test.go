package access

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// annsToken accepts each token as that of ann, until it has ended.
type annsToken struct {
	token.Provider
	ended bool
}

func (a *annsToken) Identify(_ context.Context, _ string, revision uint64) (auth.Identity, error) {
	if a.ended {
		return auth.Identity{}, wire.ErrInvalidAuthToken
	}
	return auth.Identity{User: "ann", Revision: revision}, nil
}

// A member shows the new table of users before it ends the tokens of the old password.
func TestAStreamKeepsNoLoginFromTheMomentOfAPasswordChange(t *testing.T) {
	u, tokens := newChangingUsers(t), &annsToken{}
	u.g.Users.Tokens = tokens
	logOut := func(context.Context, uint64) error {
		tokens.ended = true
		return nil
	}
	u.g.Users.AwaitApplied = logOut
	stream := NewCall(metadata.NewIncomingContext(t.Context(),
		metadata.Pairs("token", "abcdefghijklmnop.7")))
	stream.KeepLogin()

	u.change(changePassword)
	_, _ = u.g.Identify(stream) // this request may count as before the change, or after it
	require.NoError(t, logOut(stream, 0))

	stream.NextRequest()
	_, err := u.g.Identify(stream)
	require.Equal(t, wire.ErrInvalidAuthToken, err)
}
