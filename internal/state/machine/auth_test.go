package machine

import (
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestATxnNeedsThePermissionsOfAllItsOperations(t *testing.T) {
	remove := func(key string) []*pb.RequestOp {
		return []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{
			RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key)}}}}
	}
	body, err := proto.Marshal(&pb.TxnRequest{Success: remove("a"), Failure: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Failure: remove("b")}}}}})
	require.NoError(t, err)
	txn, ok := wire.ParseTxn(body)
	require.True(t, ok)
	require.Equal(t, []auth.Need{auth.Write(wire.One("a")), auth.Write(wire.One("b"))},
		TxnNeeds(nil, txn, lease.View{}))
}

// asRoot executes a command, and returns what it does to tokens.
func (s *script) asRoot(kind wire.Kind, request proto.Message) (Sessions, error) {
	s.index++
	c, err := wire.MessageCommand(s.index, kind, request)
	require.NoError(s.t, err)
	c.User, c.AuthRevision = auth.Root, s.m.View().Auth.Revision
	var eff Effects
	require.NoError(s.t, s.m.Apply([]*raftpb.Entry{{Term: new(uint64(2)), Index: new(s.index),
		Data: wire.AppendCommand(nil, c)}}, &eff))
	return eff.Sessions, eff.Results[0].Err
}

func TestEachCommandTakesAccessAway(t *testing.T) {
	s := &script{t: t, eng: mem.New()}
	s.open()
	do := func(kind wire.Kind, request proto.Message) Sessions {
		t.Helper()
		sessions, err := s.asRoot(kind, request)
		require.NoError(t, err)
		return sessions
	}
	mayRead := func() bool {
		v := s.m.View().Auth
		id := auth.Identity{User: "ann", Revision: v.Revision}
		return v.Allow(id, auth.Read(wire.One("k"))) == nil
	}
	hash := func() []byte {
		ann, _ := s.m.View().Auth.User("ann")
		return ann.Hash
	}

	do(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: auth.Root})
	do(wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: auth.Root, Role: auth.Root})
	do(wire.KindAuthEnable, &pb.AuthEnableRequest{})
	do(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: "ann"})
	require.Empty(t, hash(), "no password is not the empty password")
	do(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: "app"})
	for _, c := range []struct {
		kind    wire.Kind
		request proto.Message
	}{
		{wire.KindAuthRoleRevokePermission,
			&pb.AuthRoleRevokePermissionRequest{Role: "app", Key: []byte("k")}},
		{wire.KindAuthUserRevokeRole, &pb.AuthUserRevokeRoleRequest{Name: "ann", Role: "app"}},
		{wire.KindAuthRoleDelete, &pb.AuthRoleDeleteRequest{Role: "app"}},
	} {
		do(wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: "ann", Role: "app"})
		do(wire.KindAuthRoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: "app",
			Perm: &authpb.Permission{Key: []byte("k")}})
		require.True(t, mayRead())
		do(c.kind, c.request)
		require.False(t, mayRead(), "%T", c.request)
	}

	require.Empty(t, do(wire.KindAuthenticate, &pb.InternalAuthenticateRequest{Name: "ann"}),
		"members keep no JWT")
	loggedOut := Sessions{Logout{User: "ann"}}
	require.Equal(t, loggedOut, do(wire.KindAuthUserChangePassword,
		&pb.AuthUserChangePasswordRequest{Name: "ann", Password: "as etcd 3.4 writes it"}))
	require.NoError(t, bcrypt.CompareHashAndPassword(hash(), []byte("as etcd 3.4 writes it")))
	do(wire.KindAuthUserChangePassword, &pb.AuthUserChangePasswordRequest{Name: "ann",
		Password: "ignored", HashedPassword: base64.StdEncoding.EncodeToString([]byte("hash"))})
	require.Equal(t, "hash", string(hash()))

	require.Equal(t, loggedOut, do(wire.KindAuthUserDelete, &pb.AuthUserDeleteRequest{Name: "ann"}))
	require.Equal(t, []string{auth.Root}, s.m.View().Auth.Users())
	sessions, err := s.asRoot(wire.KindAuthUserDelete, &pb.AuthUserDeleteRequest{Name: auth.Root})
	require.Error(t, err)
	require.Empty(t, sessions, "a refusal ends no token")
}

func TestASignOutEndsOneTokenAndChangesNoState(t *testing.T) {
	s := &script{t: t, eng: mem.New()}
	s.open()
	_, err := s.asRoot(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: "app"})
	require.NoError(t, err)
	before := s.m.View().Auth
	entry := &pb.InternalAuthenticateRequest{SimpleToken: "cairn/sign-out/1/abcdefghijklmnop.7@1800000000"}
	require.True(t, proto.Equal(entry, SignOut("abcdefghijklmnop.7@1800000000")))
	sessions, err := s.asRoot(wire.KindAuthenticate, entry)
	require.NoError(t, err)
	require.Equal(t, Sessions{Logout{SignOut: "abcdefghijklmnop.7@1800000000"}}, sessions)
	require.Same(t, before, s.m.View().Auth)

	entry.Name = "nobody"
	sessions, err = s.asRoot(wire.KindAuthenticate, entry)
	require.Error(t, err, "an entry with a user is a login")
	require.Empty(t, sessions)

	for _, text := range []string{"cairn/sign-out/1/", "cairn/sign-out/2/abcdefghijklmnop.7@1800000000"} {
		sessions, err = s.asRoot(wire.KindAuthenticate,
			&pb.InternalAuthenticateRequest{SimpleToken: text})
		require.Error(t, err, text)
		require.Empty(t, sessions, text)
	}
}
