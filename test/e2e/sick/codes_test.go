//go:build e2e && linux

package sick

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/test/faultlab"
)

var key = []byte("k")

// calls has requests by their methods. A word after the method names a variant.
var calls = map[string]any{
	"KV/Range":              &pb.RangeRequest{Key: key},
	"KV/Range serializable": &pb.RangeRequest{Key: key, Serializable: true},
	"KV/Put":                &pb.PutRequest{Key: key},
	"KV/DeleteRange":        &pb.DeleteRangeRequest{Key: key},
	"KV/Compact":            &pb.CompactionRequest{Revision: 1},
	"KV/Txn": &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}}}},
	"KV/Txn read": &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}}},
	"Lease/LeaseGrant":                &pb.LeaseGrantRequest{TTL: 5},
	"Lease/LeaseRevoke":               &pb.LeaseRevokeRequest{ID: 1},
	"Lease/LeaseTimeToLive":           &pb.LeaseTimeToLiveRequest{ID: 1},
	"Lease/LeaseLeases":               &pb.LeaseLeasesRequest{},
	"Cluster/MemberList":              &pb.MemberListRequest{},
	"Cluster/MemberList linearizable": &pb.MemberListRequest{Linearizable: true},
	"Cluster/MemberAdd": &pb.MemberAddRequest{
		PeerURLs: []string{"http://127.0.0.1:1"}},
	"Maintenance/Status":     &pb.StatusRequest{},
	"Maintenance/Alarm":      &pb.AlarmRequest{},
	"Maintenance/HashKV":     &pb.HashKVRequest{},
	"Maintenance/Defragment": &pb.DefragmentRequest{},
	"Maintenance/MoveLeader": &pb.MoveLeaderRequest{TargetID: 1},
	"Auth/AuthStatus":        &pb.AuthStatusRequest{},
	"Auth/Authenticate":      &pb.AuthenticateRequest{Name: "u"},
	"Auth/RoleAdd":           &pb.AuthRoleAddRequest{Name: "r"},
	"Auth/UserList":          &pb.AuthUserListRequest{},
}

// errorsWithoutLeader makes each call once on an isolated member.
func errorsWithoutLeader(s *scene) map[string]error {
	s.cause(faultlab.Isolated)
	time.Sleep(5 * time.Second) // real time: the member gives up its connections
	conn, err := grpc.NewClient(strings.TrimPrefix(s.sick.URL(), "http://"),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(s.t, err)
	defer func() { _ = conn.Close() }()
	// real time: some calls never end without a leader
	ctx, cancel := context.WithTimeout(s.ctx, 20*time.Second)
	defer cancel()
	errs := map[string]error{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for name, request := range calls {
		all.Go(func() {
			err := conn.Invoke(ctx, "/etcdserverpb."+strings.Fields(name)[0], request,
				&emptypb.Empty{})
			mu.Lock()
			defer mu.Unlock()
			errs[name] = err
		})
	}
	all.Wait()
	return errs
}

// Without redirects, each call waits for its timeout, as in etcd.
func TestCodesWithoutALeaderAreThoseOfEtcd(t *testing.T) {
	t.Parallel()
	theirs := errorsWithoutLeader(newScene(t, etcd))
	for name, err := range errorsWithoutLeader(newScene(t, cairn, "--redirect-clients=false")) {
		want := status.Code(theirs[name])
		switch name {
		case "Auth/AuthStatus", "Auth/UserList":
			want = codes.Unavailable // etcd sends these reads through its log. Clients retry both
		case "Cluster/MemberAdd":
			want = codes.Unavailable // "unhealthy cluster": etcd notices the cut later
		}
		assert.Equal(t, want, status.Code(err), "%s: cairn: %v; etcd: %v", name, err, theirs[name])
	}
}
