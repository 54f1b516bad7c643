package access

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// withBothAPIs returns a member with authentication in both APIs. Each user has the password
// "secret". ann may write below a/ in v3. ann and eve may do everything in v2, and so may a guest.
// root of v2 has no role there, and eve is no user of v3.
func withBothAPIs(t *testing.T) (*changingUsers, *HTTP) {
	u := newChangingUsers(t)
	passwords, err := password.New(password.Config{Cost: 4})
	require.NoError(t, err)
	hash, err := passwords.Hash(t.Context(), "secret")
	require.NoError(t, err)
	u.g.Users.Passwords = passwords
	u.change(func(table *auth.Table, b engine.Batch) error {
		for _, name := range []string{auth.Root, "ann"} {
			require.NoError(t, table.ChangePassword(b, name, []byte(hash)))
		}
		return table.Grant(b, "app",
			&auth.Permission{Type: authpb.READWRITE, Key: []byte("a/"), End: []byte("a0")})
	})

	h, all := u.http(), []string{V2Root}
	h.users.latest.Store(&V2Users{Enabled: true,
		Roles: map[string]V2Role{V2Root: rootRole, V2Guest: rootRole},
		Users: map[string]V2User{"ann": {User: "ann", Password: hash, Roles: all},
			"eve":     {User: "eve", Password: hash, Roles: all},
			auth.Root: {User: auth.Root, Password: hash}}})
	return u, h
}

// requestOf returns a request whose caller shows a name in one way.
func (u *changingUsers) requestOf(how, name string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	switch how {
	case "password":
		r.SetBasicAuth(name, "secret")
	case "wrong password":
		r.SetBasicAuth(name, "guess")
		r.TLS = new(certifiedAs("ann")) // it must not make up for that
	case "token":
		r.Header.Set("Authorization", "Bearer "+tokenOf(u.withToken(name)))
		r.TLS = new(certifiedAs("stranger")) // it must not replace the token
	case "certificate":
		r.TLS = new(certifiedAs(name))
	}
	return r
}

func TestWhoIsAUserAndWhoAnAdministratorOverHTTP(t *testing.T) {
	const ok, unknown, forbidden = http.StatusOK, http.StatusUnauthorized, http.StatusForbidden
	u, h := withBothAPIs(t)
	u.change(addBob)
	for _, c := range []struct {
		how, name           string
		user, administrator int
	}{
		{"nothing", "", unknown, unknown},
		{"password", auth.Root, ok, ok},
		{"token", auth.Root, ok, ok},
		{"password", "ann", ok, forbidden},
		{"token", "ann", ok, forbidden},
		{"password", "eve", ok, forbidden}, // the role root of v2 does not count
		{"wrong password", auth.Root, unknown, unknown},
		{"certificate", "bob", ok, unknown},
		{"certificate", "stranger", unknown, unknown},
	} {
		code := func(allow func(http.ResponseWriter, *http.Request) bool) int {
			w := httptest.NewRecorder()
			allowed := allow(w, u.requestOf(c.how, c.name))
			require.Equal(t, w.Code == ok, allowed, "%+v", c)
			return w.Code
		}
		require.Equal(t, c.user, code(h.allowUser), "%+v", c)
		require.Equal(t, c.administrator, code(h.allowAdministrator), "%+v", c)
	}
}

func TestWhoMayUseAKeyOfV2WhileV3HasUsers(t *testing.T) {
	u, h := withBothAPIs(t)
	for _, c := range []struct {
		how, name string
		mirrored  string // the key of a write in v3, or "" for a read
		mirror    string
		want      error
	}{
		{"nothing", "", "", "", ErrDenied}, // there are no guests
		{"password", "eve", "", "a/", nil},
		{"password", "eve", "a/1", "", nil},
		{"password", "eve", "a/1", "a/", ErrMirrored},
		{"password", "ann", "a/1", "a/", nil},
		{"certificate", "ann", "a/1", "a/", nil},
		{"password", "ann", "b/1", "b/", ErrMirrored},
		{"token", "ann", "", "", ErrDenied},
		{"token", auth.Root, "b/1", "b/", nil},
		{"password", auth.Root, "b/1", "b/", nil},
	} {
		u.View().Mirror = c.mirror
		q := &KeyRequest{Path: "/k", Write: c.mirrored != "", Mirrored: func(string) []auth.Need {
			return []auth.Need{auth.Write(wire.One(c.mirrored))}
		}}
		require.Equal(t, c.want, h.AllowKey(u.requestOf(c.how, c.name), q), "%+v", c)
	}
}

func TestWhenACertificateNamesTheCallerOfGRPC(t *testing.T) {
	u := newChangingUsers(t)
	certified := u.withCertificate("ann")
	with := func(key, value string) context.Context {
		return metadata.NewIncomingContext(certified, metadata.Pairs(key, value))
	}
	require.Equal(t, "ann", u.g.certificate(certified))
	require.Empty(t, u.g.certificate(with("grpcgateway-accept", "*/*")), "that of the gateway")
	unverified := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: credentials.TLSInfo{}})
	require.Empty(t, u.g.certificate(unverified))

	badToken := with("token", "invalid")
	require.True(t, HasToken(badToken))
	require.False(t, u.g.AwaitsLogin(badToken))
	require.Empty(t, u.g.UserName(NewCall(badToken)))
	u.change(disableAuth)
	u.g.Audited = true
	require.Equal(t, "ann", u.g.UserName(NewCall(badToken)), "nobody reads the token")

	u.g.Certificates = false
	require.Empty(t, u.g.certificate(certified))
}

func TestTheLogNamesACallerThatIsNoUser(t *testing.T) {
	for _, c := range []struct {
		name                 string
		certificates, logged bool
	}{{"ann", true, false}, {"stranger", false, true}, {"", true, true}, {"", false, false}} {
		u := newChangingUsers(t)
		var log bytes.Buffer
		u.g.Users.Refusals = NewRefusals(slog.New(slog.NewTextHandler(&log, nil)))
		u.g.Certificates = c.certificates
		v := u.View().Auth
		require.Equal(t, c.name == "ann", u.g.Known(t.Context(), v, Named(v, c.name)) == nil)
		require.Equal(t, c.logged, log.Len() > 0, "%+v", c)
	}
}

// laggingUsers has a grant that it applies only in a read.
type laggingUsers struct {
	*changingUsers
	leader  cluster.ID
	readErr error
}

func (l laggingUsers) Leader() cluster.ID { return l.leader }

func (l laggingUsers) Read(context.Context) error {
	l.change(func(t *auth.Table, b engine.Batch) error { return t.GrantRole(b, "ann", auth.Root) })
	return l.readErr
}

func TestAMemberCatchesUpBeforeItRefuses(t *testing.T) {
	for _, c := range []struct {
		leader        cluster.ID
		readErr, want error
	}{{1, nil, nil}, {0, nil, wire.ErrPermissionDenied}, {1, io.EOF, wire.ErrPermissionDenied}} {
		u := newChangingUsers(t)
		u.g.State = laggingUsers{u, c.leader, c.readErr}
		require.Equal(t, c.want, u.g.Check(u.withCertificate("ann"), Administrator), "%+v", c)
	}
}

func TestOnlyThePasswordOfRootMayEndWithALineBreak(t *testing.T) {
	u, h := withBothAPIs(t)
	for name, accepted := range map[string]bool{auth.Root: true, "ann": false} {
		r := u.requestOf("nothing", "")
		r.SetBasicAuth(name, "secret\n")
		require.Equal(t, accepted, h.allowUser(httptest.NewRecorder(), r), name)
	}
}

func TestARefusedTokenIsLogged(t *testing.T) {
	u := newChangingUsers(t)
	var log bytes.Buffer
	u.g.Users.Refusals = NewRefusals(slog.New(slog.NewTextHandler(&log, nil)))
	for _, expired := range []bool{false, true} {
		u.expired.Store(expired)
		_, err := u.g.Identify(u.withToken("ann"))
		require.Equal(t, expired, err != nil)
		require.Equal(t, expired, log.Len() > 0)
	}
}

// futureLogins knows no token yet.
type futureLogins struct{ token.Provider }

func (futureLogins) Identify(context.Context, string, uint64) (auth.Identity, error) {
	return auth.Identity{}, &token.NotApplied{Index: 100}
}

func TestOnlyACallWithATokenAwaitsItsLogin(t *testing.T) {
	u := newChangingUsers(t)
	u.g.Users.Tokens = futureLogins{}
	require.True(t, u.g.AwaitsLogin(u.withToken("ann")))
	require.False(t, u.g.AwaitsLogin(u.withCertificate("ann")))
}
