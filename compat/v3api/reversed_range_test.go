package v3api

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// A range that ends before its key has no keys, and needs the permission for that key. etcd's
// search for it depends on the shape of a tree, so further permissions can take the access away.
func TestPermissionForAReversedRange(t *testing.T) {
	check := func(_ any, err error) { require.NoError(t, err) }
	for side, p := range both() {
		conn, ctx := start(t, p, "--bcrypt-cost", "4").conn, t.Context()
		auth, kv := pb.NewAuthClient(conn), pb.NewKVClient(conn)
		// The name of each user lists the keys that it may read.
		allowed := map[string][2]bool{ // by etcd, and by cairn
			"root": {true, true}, "z": {true, true}, "ab": {false, false}, "bcz": {false, true},
		}
		for name := range allowed {
			check(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: "pw"}))
			check(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
			check(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
			for _, key := range []byte(name) {
				check(kv.Put(ctx, &pb.PutRequest{Key: []byte{key}}))
				check(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: name,
					Perm: &authpb.Permission{Key: []byte{key}}}))
			}
		}
		check(auth.AuthEnable(ctx, &pb.AuthEnableRequest{}))
		for name, by := range allowed {
			login, err := auth.Authenticate(ctx,
				&pb.AuthenticateRequest{Name: name, Password: "pw"})
			require.NoError(t, err)
			got, err := kv.Range(metadata.AppendToOutgoingContext(ctx, "token", login.Token),
				&pb.RangeRequest{Key: []byte("z"), RangeEnd: []byte("a")})
			if by[side] {
				require.NoError(t, err, name)
				require.Zero(t, got.Count, name)
			} else {
				require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied, name)
			}
		}
	}
}
