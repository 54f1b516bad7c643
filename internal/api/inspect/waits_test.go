package inspect

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// nameTokens is a token provider whose tokens are the names of users.
type nameTokens struct{ token.Provider }

func (nameTokens) Identify(_ context.Context, name string, revision uint64) (auth.Identity, error) {
	return auth.Identity{User: name, Revision: revision}, nil
}

func TestOnlyRootSeesTheUserWhoWaits(t *testing.T) {
	m := apitest.NewMember(t)
	for _, name := range []string{auth.Root, "ann"} {
		m.Command(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: name, HashedPassword: "eA=="})
		m.Command(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: name})
		m.Command(wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: name, Role: name})
	}
	m.Command(wire.KindAuthEnable, &pb.AuthEnableRequest{})
	s, id := newServer(m), m.MemberID().String()
	s.cfg.Access.Users = access.New(func() *auth.View { return m.View().Auth }, m.Read,
		nameTokens{}, nil)
	s.cfg.Report = func() *survey.Report {
		return &survey.Report{Member: id, Leader: id, IsLeader: true, Waiting: []survey.Waiting{{
			Queue: "reads", Client: "10.0.0.9", User: "payroll", Connection: "10.0.0.9:2",
			Calls: 70, Seconds: 1}}}
	}
	seenBy := func(user string) string {
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("token", user))
		r, err := s.Cluster(ctx, &inspectpb.ClusterRequest{})
		require.NoError(t, err)
		return r.String()
	}
	require.Contains(t, seenBy(auth.Root), `reads of \"payroll\"`)
	require.Contains(t, seenBy("ann"), `reads of \"10.0.0.9\"`)
	require.NotContains(t, seenBy("ann"), "payroll")
}
