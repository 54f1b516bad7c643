package access

import (
	"context"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// withOnlyV2 is withBothAPIs without authentication in v3. In v2, root has no role.
func withOnlyV2(t *testing.T) (*changingUsers, *V2Users) {
	u, h := withBothAPIs(t)
	u.change(disableAuth)
	users := h.V2Users()
	u.g.v2.users.latest.Store(users)
	return u, users
}

func bearing(ctx context.Context, pairs ...string) context.Context {
	return NewCall(metadata.NewIncomingContext(ctx, metadata.Pairs(pairs...)))
}

func TestWithOnlyV2UsersAnAdministratorIsOneOfThem(t *testing.T) {
	u, users := withOnlyV2(t)
	ctx := t.Context()
	require.Equal(t, errNeedsV2Root, u.g.Check(ctx, Administrator))
	require.NoError(t, u.g.Check(ctx, V3Administrator))
	require.NoError(t, u.g.Check(u.withCertificate("eve"), Administrator))
	require.Equal(t, errNeedsV2Root, u.g.Check(u.withCertificate(auth.Root), Administrator))
	for name, secret := range map[string]string{"eve": "guess", auth.Root: "secret", "": ""} {
		_, err := u.g.LogInV2(ctx, name, secret)
		require.Equal(t, wire.ErrAuthNotEnabled, err)
	}

	token, err := u.g.LogInV2(ctx, "eve", "secret")
	require.NoError(t, err)
	require.NotContains(t, token, base64.RawURLEncoding.EncodeToString([]byte("secret")))
	call := bearing(ctx, "token", token)
	require.NoError(t, u.g.Check(call, Administrator))
	require.Equal(t, "eve", u.g.UserName(CallOf(call)))

	eve := users.Users["eve"]
	fromHash := token[:strings.LastIndex(token, ":")+1] + base64.RawURLEncoding.EncodeToString(
		tokenCipher(eve).Seal(nil, nil, []byte("guess"), []byte("eve")))
	for _, forged := range []string{fromHash, token + "A", wire.V2TokenPrefix,
		strings.Replace(token, "ZXZl", "YW5u", 1)} {
		require.Equal(t, wire.ErrInvalidAuthToken,
			u.g.Check(bearing(ctx, "token", forged), Administrator))
	}

	for _, changed := range []V2User{
		{User: "eve", Password: eve.Password},
		{User: "eve", Password: "another hash", Roles: eve.Roles},
	} {
		users.Users["eve"] = changed
		require.Equal(t, wire.ErrInvalidAuthToken, u.g.Check(call, Administrator))
	}

	users.Enabled = false
	require.NoError(t, u.g.Check(ctx, Administrator))
	_, err = u.g.LogInV2(ctx, "ann", "secret")
	require.Equal(t, wire.ErrAuthNotEnabled, err)
}

func TestTheUsersOfEachAPICount(t *testing.T) {
	u, _ := withBothAPIs(t)
	require.True(t, u.g.HasUsers())

	u, users := withOnlyV2(t)
	require.True(t, u.g.HasUsers())
	users.Enabled = false
	require.False(t, u.g.HasUsers())
}

func TestTheMirrorClosesWhenGuestsMayNotReadAll(t *testing.T) {
	u, users := withOnlyV2(t)
	view := *u.View()
	view.Mirror = "a"
	u.view.Store(&view)
	needs := func(n auth.Need) error {
		return u.g.Authorize(t.Context(), func(v *machine.View, id auth.Identity) error {
			return v.Auth.Allow(id, n)
		})
	}
	require.NoError(t, needs(auth.Read(wire.Range{})))
	watch, ended := u.watch(t.Context())
	require.NoError(t, watch.Check())

	users.guardsKeys = true
	require.Equal(t, errMirrorGuarded, watch.Check())
	require.True(t, ended.Load())
	require.Equal(t, errMirrorGuarded, watch.Close())
	for _, r := range []wire.Range{{}, wire.One("a/"), wire.One("a/1"), {Lo: "a", Hi: "b"}} {
		require.Equal(t, errMirrorGuarded, needs(auth.Read(r)), r)
	}
	for _, r := range []wire.Range{{Hi: "a/"}, {Lo: "a0"}} {
		require.NoError(t, needs(auth.Read(r)), r)
		require.NoError(t, needs(auth.Write(r)), r)
	}

	view.Mirror = "b"
	require.NoError(t, needs(auth.Read(wire.One("a/1"))))
	require.Equal(t, errMirrorGuarded, needs(auth.Read(wire.One("b/1"))))
}

func TestACertificateNamesOnlyItsHolder(t *testing.T) {
	u, h := withBothAPIs(t)
	for _, header := range []string{"X-Forwarded-For", "Forwarded", "Via"} {
		call := bearing(u.withCertificate(auth.Root), header, "")
		id, err := u.g.Identify(call)
		require.NoError(t, err)
		require.Empty(t, id.User, header)

		r := u.requestOf("certificate", "eve")
		require.True(t, h.allowUser(httptest.NewRecorder(), r))
		r.Header.Set(header, "")
		require.False(t, h.allowUser(httptest.NewRecorder(), r), header)
	}

	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.TLS = new(certifiedAs("stranger", "eve")) // a CA with the name of a user
	require.Equal(t, ErrDenied, h.AllowKey(r, &KeyRequest{Path: "/k"}))
}
