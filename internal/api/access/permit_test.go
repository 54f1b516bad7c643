package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// changingUsers is a member whose users change while calls are open. ann may read below a/.
type changingUsers struct {
	State
	token.Provider
	t       *testing.T
	g       *GRPC
	table   *auth.Table
	view    atomic.Pointer[machine.View]
	expired atomic.Bool // all tokens
}

type userChange func(*auth.Table, engine.Batch) error

func addBob(t *auth.Table, b engine.Batch) error { return t.AddUser(b, auth.User{Name: "bob"}) }

func deleteAnn(t *auth.Table, b engine.Batch) error { return t.DeleteUser(b, "ann") }

func revokeRole(t *auth.Table, b engine.Batch) error { return t.RevokeRole(b, "ann", "app") }

func grantRole(t *auth.Table, b engine.Batch) error { return t.GrantRole(b, "ann", "app") }

func changePassword(t *auth.Table, b engine.Batch) error {
	return t.ChangePassword(b, "ann", []byte("new"))
}

func disableAuth(t *auth.Table, b engine.Batch) error {
	t.Disable(b)
	return nil
}

func newChangingUsers(t *testing.T) *changingUsers {
	table, err := auth.Open(mem.New())
	require.NoError(t, err)
	u := &changingUsers{t: t, table: table}
	u.g = &GRPC{State: u, Certificates: true,
		Users: New(func() *auth.View { return u.View().Auth }, nil, u, nil)}
	u.change(func(table *auth.Table, b engine.Batch) error {
		for _, name := range []string{auth.Root, "ann"} {
			require.NoError(t, table.AddUser(b, auth.User{Name: name, Hash: []byte("old")}))
		}
		require.NoError(t, table.GrantRole(b, auth.Root, auth.Root))
		require.NoError(t, table.AddRole(b, "app"))
		return table.Grant(b, "app", &auth.Permission{Key: []byte("a/"), End: []byte("a0")})
	}, grantRole, (*auth.Table).Enable)
	return u
}

func (u *changingUsers) change(changes ...userChange) {
	for _, change := range changes {
		require.NoError(u.t, change(u.table, mem.New().NewBatch()))
	}
	u.view.Store(&machine.View{Auth: u.table.View(), Tree: &v2tree.View{}})
}

func (u *changingUsers) View() *machine.View { return u.view.Load() }

// Identify reads a token of the form USER@REVISION.
func (u *changingUsers) Identify(_ context.Context, text string, _ uint64) (auth.Identity, error) {
	user, digits, _ := strings.Cut(text, "@")
	revision, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || u.expired.Load() {
		return auth.Identity{}, wire.ErrInvalidAuthToken
	}
	return auth.Identity{User: user, Revision: revision}, nil
}

func (u *changingUsers) withToken(user string) context.Context {
	text := user + "@" + strconv.FormatUint(u.View().Auth.Revision, 10)
	return NewCall(metadata.NewIncomingContext(u.t.Context(), metadata.Pairs("token", text)))
}

func certifiedAs(names ...string) tls.ConnectionState {
	var chain []*x509.Certificate
	for _, name := range names {
		chain = append(chain, &x509.Certificate{Subject: pkix.Name{CommonName: name}})
	}
	return tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}
}

func (u *changingUsers) withCertificate(user string) context.Context {
	info := credentials.TLSInfo{State: certifiedAs(user)}
	return NewCall(peer.NewContext(u.t.Context(), &peer.Peer{AuthInfo: info}))
}

// watch opens a stream that watches a/1.
func (u *changingUsers) watch(ctx context.Context) (_ *Permit, ended *atomic.Bool) {
	ended = new(atomic.Bool)
	p := u.g.NewPermit(ctx, func() []wire.Range { return []wire.Range{wire.One("a/1")} },
		func() { ended.Store(true) })
	require.NoError(u.t, p.Admit(wire.One("a/1")))
	p.Started()
	return p, ended
}

func awaitRecheck() {
	time.Sleep(recheckEvery) // real time: never, the callers run in synctest
	synctest.Wait()
}

func TestWhichChangeOfUsersEndsAnIdleStream(t *testing.T) {
	invalid, denied := wire.ErrInvalidAuthToken, wire.ErrPermissionDenied
	for name, c := range map[string]struct {
		changes                    []userChange
		withToken, withCertificate error
	}{
		"another user":      {[]userChange{addBob}, nil, nil},
		"no authentication": {[]userChange{revokeRole, disableAuth}, nil, nil},
		"a new password":    {[]userChange{changePassword}, invalid, nil},
		"a lost role":       {[]userChange{revokeRole}, denied, denied},
		"a deleted user":    {[]userChange{deleteAnn}, invalid, denied},
	} {
		synctest.Test(t, func(t *testing.T) {
			u := newChangingUsers(t)
			first, firstEnded := u.watch(u.withToken("ann"))
			second, secondEnded := u.watch(u.withCertificate("ann"))
			u.expired.Store(true) // a stream outlives its token
			awaitRecheck()

			u.change(c.changes...)
			awaitRecheck()
			require.Equal(t, c.withToken != nil, firstEnded.Load(), name)
			require.Equal(t, c.withCertificate != nil, secondEnded.Load(), name)
			require.Equal(t, c.withToken, first.Close(), name)
			require.Equal(t, c.withCertificate, second.Close(), name)
		})
	}
}

func TestALostPermissionStaysLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newChangingUsers(t)
		p, _ := u.watch(u.withToken("ann"))
		require.Equal(t, wire.ErrPermissionDenied, p.Admit(wire.One("b")))
		require.NoError(t, p.Check())
		for _, change := range []userChange{revokeRole, grantRole} {
			u.change(change)
			require.Equal(t, wire.ErrPermissionDenied, p.Check())
		}
		require.Error(t, p.Close())
	})
}

func TestRechecksGoOnAsStreamsComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rechecks
		var version, looks, changes atomic.Int64
		join := func() (leave func()) {
			return r.join(func() any {
				looks.Add(1)
				return version.Load()
			}, func() { changes.Add(1) })
		}
		for round := range int64(2) {
			leave := join()
			join()()
			version.Add(1)
			awaitRecheck()
			awaitRecheck()
			require.Equal(t, round+1, changes.Load(), "one call for each change")

			leave()
			looks.Store(0)
			awaitRecheck()
			require.Zero(t, looks.Load(), "no timer runs without streams")
		}
	})
}

func TestOnlyAValidTokenStaysLoggedIn(t *testing.T) {
	u := newChangingUsers(t)
	outdated := u.withToken("ann")
	u.change(addBob)
	current, certified := u.withToken("ann"), u.withCertificate("ann")
	invalid := u.withToken("not@valid")
	for ctx, stays := range map[context.Context]bool{
		current: true, outdated: false, certified: false, invalid: false,
	} {
		u.g.StayLoggedIn(ctx)
		require.Equal(t, stays, CallOf(ctx).login.Load() != nil)
	}

	u.expired.Store(true)
	CallOf(current).NextRequest()
	require.Equal(t, "ann", u.g.CallerOf(current).User)
	u.change(changePassword)
	_, err := u.g.Identify(current)
	require.Equal(t, wire.ErrInvalidAuthToken, err)
	require.Empty(t, u.g.CallerOf(current).User)
}
