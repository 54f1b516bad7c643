package access

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (u *changingUsers) http() *HTTP {
	return NewHTTP(u.View, HTTPConfig{Users: u.g.Users, V2: true, Certificates: true})
}

// signInRequest is that of the web console, in a browser that has a certificate.
func signInRequest(names ...string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "https://member:2379/", nil)
	r.TLS = new(certifiedAs(names...))
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	r.Header.Set("Origin", "https://member:2379")
	r.Header.Set(signInHeader, "certificate")
	return r
}

func TestWhoMaySignInWithACertificate(t *testing.T) {
	u := newChangingUsers(t)
	code := func(r *http.Request) int {
		w := httptest.NewRecorder()
		allowed := u.http().allowCertified(w, r)
		require.Equal(t, w.Code == http.StatusOK, allowed)
		return w.Code
	}
	require.Equal(t, http.StatusOK, code(signInRequest("ann", "authority")))
	for _, header := range []string{"Sec-Fetch-Site", "Origin", signInHeader} {
		r := signInRequest("ann")
		r.Header.Del(header)
		require.Equal(t, http.StatusForbidden, code(r), header)
	}
	for _, names := range [][]string{nil, {"stranger", "ann"}, {"", "ann"}} {
		require.Equal(t, http.StatusUnauthorized, code(signInRequest(names...)), names)
	}
	u.change(disableAuth)
	require.Equal(t, http.StatusUnauthorized, code(signInRequest("ann")))
}

func TestASignInGivesATokenOnlyAfterALogin(t *testing.T) {
	h := newChangingUsers(t).http()
	for err, code := range map[error]int{nil: http.StatusOK, io.EOF: http.StatusServiceUnavailable,
		wire.ErrAuthFailed: http.StatusUnauthorized} {
		w := httptest.NewRecorder()
		h.SignIn(func(_ context.Context, user string) (string, error) {
			return "token of " + user, err
		}).ServeHTTP(w, signInRequest("ann"))
		require.Equal(t, code, w.Code, err)
		if err == nil {
			require.JSONEq(t, `{"token":"token of ann"}`, w.Body.String())
		}
	}
}

func TestWhichChangeEndsTheWaitOfAV2User(t *testing.T) {
	users := func(password string) *V2Users {
		eve := V2User{User: "eve", Password: password, Roles: []string{V2Root}}
		return &V2Users{Enabled: true, Roles: map[string]V2Role{V2Root: rootRole},
			Users: map[string]V2User{"eve": eve}}
	}
	for name, c := range map[string]struct {
		now                          *V2Users
		byPassword, withACertificate bool
	}{
		"none":              {users("old"), true, true},
		"a new password":    {users("new"), false, true},
		"a deleted user":    {&V2Users{Enabled: true}, false, false},
		"no authentication": {&V2Users{}, true, true},
	} {
		u := newChangingUsers(t)
		u.change(disableAuth)
		h, before := u.http(), users("old")
		h.users.latest.Store(c.now)
		stillAllowed := func(r *http.Request) bool {
			return h.StillAllowed(r, &KeyRequest{Path: "/k",
				checked: userTables{before, u.View().Auth},
				caller:  httpCaller{v2: before.Users["eve"], named: true}})
		}
		r := signInRequest("eve")
		require.Equal(t, c.withACertificate, stillAllowed(r), name)
		r.SetBasicAuth("eve", "secret")
		require.Equal(t, c.byPassword, stillAllowed(r), name)
	}
}

func TestTheV2WaitOfAnAdministratorOutlivesItsTokenButNotItsPassword(t *testing.T) {
	u := newChangingUsers(t)
	h, r := u.http(), httptest.NewRequest(http.MethodGet, "/v2/keys/k?wait=true", nil)
	h.users.latest.Store(noV2Users)
	r.Header.Set("Authorization", "Bearer "+tokenOf(u.withToken(auth.Root)))
	q := &KeyRequest{Path: "/k", Waits: true}
	require.NoError(t, h.AllowKey(r, q))

	u.expired.Store(true)
	u.change(addBob)
	require.True(t, h.StillAllowed(r, q))
	u.change(func(table *auth.Table, b engine.Batch) error {
		return table.ChangePassword(b, auth.Root, []byte("new"))
	})
	require.False(t, h.StillAllowed(r, q))
}

// withSimpleToken lets the member use real tokens, and returns a request of root.
func (u *changingUsers) withSimpleToken() (r *http.Request, text string) {
	tokens, err := token.New(token.Config{Options: "simple", Local: true, TTL: time.Hour})
	require.NoError(u.t, err)
	u.t.Cleanup(tokens.Close)
	u.g.Users = New(u.g.Users.view, nil, tokens, nil)
	text = "abcdefghijklmnop.7"
	tokens.Login(auth.Root, text)
	r = httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header.Set("Authorization", "Bearer "+text)
	return r, text
}

func TestASignOutIsConfirmedOnlyAfterItsEffect(t *testing.T) {
	u := newChangingUsers(t)
	r, _ := u.withSimpleToken()
	code := func(ofProposal, ofWait error) int {
		u.g.Users.AwaitApplied = func(context.Context, uint64) error { return ofWait }
		w := httptest.NewRecorder()
		u.http().SignOut(func(context.Context, wire.Kind, proto.Message) (machine.Result, error) {
			return machine.Result{}, ofProposal
		}).ServeHTTP(w, r)
		return w.Code
	}
	require.Equal(t, http.StatusServiceUnavailable, code(io.EOF, nil))
	require.Equal(t, http.StatusServiceUnavailable, code(nil, io.EOF))
	require.Equal(t, http.StatusNoContent, code(nil, nil))
}

func TestASignOutEndsAV2Wait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newChangingUsers(t)
		r, text := u.withSimpleToken()
		h, q := u.http(), &KeyRequest{Path: "/k", Waits: true}
		h.users.latest.Store(noV2Users)
		require.NoError(t, h.AllowKey(r, q))
		changed, leave := h.UsersChanged()
		defer leave()
		awaitRecheck()
		<-changed // the first look
		require.True(t, h.StillAllowed(r, q))

		h.Users.Tokens.Logout("", h.Users.Tokens.SignOutText(text, auth.Root))
		awaitRecheck()
		require.Len(t, changed, 1)
		require.False(t, h.StillAllowed(r, q))
	})
}
