package access

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// withUsers returns a member with authentication on. The user ann may write below a/, and every
// token is a token of ann.
func withUsers(t testing.TB) (*still, *GRPC, *counted) {
	s, g := newStill(t)
	table, err := auth.Open(s.eng)
	require.NoError(t, err)
	b := s.eng.NewBatch()
	for _, name := range []string{auth.Root, "ann"} {
		require.NoError(t, table.AddUser(b, auth.User{Name: name}))
	}
	require.NoError(t, table.AddRole(b, "app"))
	require.NoError(t, table.Grant(b, "app", &auth.Permission{Type: 2, Key: []byte("a/"),
		End: []byte("a0")}))
	require.NoError(t, table.GrantRole(b, "ann", "app"))
	require.NoError(t, table.GrantRole(b, auth.Root, auth.Root))
	require.NoError(t, table.Enable(b))
	s.view = &machine.View{Auth: table.View()}
	tokens := &counted{}
	g.Users = New(func() *auth.View { return s.view.Auth }, nil, tokens, nil)
	return s, g, tokens
}

// mayPut returns an error if the caller may not write a/1.
func mayPut(v *machine.View, id auth.Identity) error {
	return v.Auth.Allow(id, auth.Write(wire.One("a/1")))
}

// counted is a token provider that counts how often a token is checked.
type counted struct {
	token.Provider
	n int
}

func (c *counted) Identify(_ context.Context, _ string, revision uint64) (auth.Identity, error) {
	c.n++
	return auth.Identity{User: "ann", Revision: revision}, nil
}

// TestIdentityIsFoundOnce: a call's token is checked once for each request, and again after users
// have changed.
func TestIdentityIsFoundOnce(t *testing.T) {
	s, g, tokens := withUsers(t)
	call := NewCall(metadata.NewIncomingContext(t.Context(), metadata.Pairs("token", "x")))
	ctx, cancel := context.WithTimeout(call, testtime.Patience)
	defer cancel()
	ask := func() {
		for range 3 {
			require.NoError(t, g.Check(ctx, AnyUser))
			require.NoError(t, g.Authorize(ctx, mayPut))
			require.NoError(t, g.Allow(ctx, func(c *Cost) { c.Write(wire.One("a/1")) }))
			require.Equal(t, "ann", g.UserName(call))
		}
	}
	ask()
	require.Equal(t, 1, tokens.n)
	call.NextRequest()
	ask()
	require.Equal(t, 2, tokens.n, "each request of a stream is checked")
	next := *s.view.Auth
	next.Revision++
	s.view = &machine.View{Auth: &next}
	ask()
	require.Equal(t, 3, tokens.n)
}

// TestUserNameIsThatOfTheCall: if a call deletes its own user or disables authentication, the audit
// log still has the name of the user.
func TestUserNameIsThatOfTheCall(t *testing.T) {
	s, g, _ := withUsers(t)
	call := NewCall(metadata.NewIncomingContext(t.Context(), metadata.Pairs("token", "x")))
	require.NoError(t, g.Check(call, AnyUser))
	s.view = &machine.View{Auth: &auth.View{}}
	require.Equal(t, "ann", g.UserName(call))
}

// TestMethodsWithoutARowAreRefused: a method without a row in the table is refused, even while
// authentication is off.
func TestMethodsWithoutARowAreRefused(t *testing.T) {
	s, g := newStill(t)
	s.view.Tree = &v2tree.View{}
	g.v2.users.latest.Store(noV2Users)
	require.NoError(t, g.Check(t.Context(), Administrator), "authentication is off")
	require.Equal(t, codes.PermissionDenied,
		status.Code(g.Check(t.Context(), Methods["/new.Service/Method"].Permission)))
}

func BenchmarkAuthorize(b *testing.B) {
	_, g, _ := withUsers(b)
	ctx := metadata.NewIncomingContext(b.Context(), metadata.Pairs("token", "x"))
	b.ReportAllocs()
	for b.Loop() {
		if err := g.Authorize(NewCall(ctx), mayPut); err != nil {
			b.Fatal(err)
		}
	}
}
