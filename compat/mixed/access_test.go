package mixed

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/cairn-kv/cairn/compat/process"
)

func (x *mix) refusedMove(args ...string) string {
	x.t.Helper()
	out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, append([]string{"migrate",
		"cluster", "--check", "--endpoints", x.members[0].Addr}, args...)...).CombinedOutput()
	require.Error(x.t, err, "%s", out)
	return string(out)
}

func TestTheCheckKnowsWhoMayRead(t *testing.T) {
	for _, version := range []string{"3.4", "3.5", "3.7"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			x := begin(t, nil, cheapPasswords, etcdOf(t, version))
			require.Contains(t, x.refusedMove("--user", "root:secret"), "auth.rbac.create=false")
			enableUsers(t, x)
			require.Contains(t, x.refusedMove(), "auth.rbac.create=true")
			out := x.checkMove("--user", "root:secret")
			require.Equal(t, version != "3.7", strings.Contains(out, "jetcd"), out)
		})
	}
}

func TestBitnamisPasswordLeavesTheClusterOfAnEtcdOpen(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, cheapPasswords, etcdProgram, etcdProgram)
	x.members[0].Env = []string{"CAIRN_DEFAULT_ETCD_DATA_DIR=unused", "ETCD_ROOT_PASSWORD=secret"}
	x.takeOver(0)
	for _, conn := range x.conns {
		_, err := pb.NewKVClient(conn).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
		require.NoError(t, err)
	}
	out, _ := exec.CommandContext(x.ctx(), cairnProgram.Path, "doctor", "--endpoints",
		x.members[0].Addr).CombinedOutput() // a finding sets the exit code
	require.Contains(t, string(out), "a member has a password for root")
}

// The job of the chart can reach an etcd while the pods are being replaced.
func TestAuthEnableCanBeRepeatedAtAnOlderEtcd(t *testing.T) {
	t.Parallel()
	x := withUsers(t, etcdOf(t, "3.5"))
	cmd := exec.CommandContext(x.ctx(), cairnProgram.Path, "ctl", "auth", "enable",
		"--create-root", "--check-password", "--endpoints", x.members[0].Addr)
	cmd.Env = []string{"ETCD_ROOT_PASSWORD=secret"}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// As Bitnami's scripts do, withUsers grants the role root, and does not add it.
func TestAnAuthDisableOfEtcdOutlastsTheMove(t *testing.T) {
	t.Parallel()
	x := withUsers(t, etcdProgram)
	_, err := pb.NewAuthClient(x.conns[0]).AuthDisable(x.as(x.logIn(0)), &pb.AuthDisableRequest{})
	require.NoError(t, err)
	x.members[0].Env = []string{"CAIRN_ROOT_PASSWORD=secret"}
	x.takeOver(0)
	_, err = pb.NewKVClient(x.conns[0]).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
	require.NoError(t, err)
}

// anyRequest has fields for all requests, so that none is refused for its shape.
const anyRequest = `{"key": "aw==", "ID": 7, "TTL": 600, "name": "root", "user": "root",
	"role": "root", "revision": 1, "peerURLs": ["http://127.0.0.1:1"], "version": "3.4",
	"perm": {"key": "aw=="}, "success": [{"request_range": {"key": "aw=="}}],
	"create_request": {"key": "aw=="}}`

// passes reports whether a call gets past the checks of its caller.
func (x *mix) passes(ctx context.Context, method protoreflect.MethodDescriptor) bool {
	request, response := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	lenient := protojson.UnmarshalOptions{DiscardUnknown: true}
	check(x.t, lenient.Unmarshal([]byte(anyRequest), request))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := x.conns[0].NewStream(ctx, &grpc.StreamDesc{ServerStreams: true,
		ClientStreams: method.IsStreamingClient()},
		"/"+string(method.Parent().FullName())+"/"+string(method.Name()))
	check(x.t, err)

	_ = stream.SendMsg(request) // RecvMsg has the reason
	err = stream.RecvMsg(response)
	result := response.String() // a watch has its refusal there
	if err != nil {
		result = err.Error()
	}
	x.t.Logf("%s: %.150s", method.Name(), result)
	return !slices.ContainsFunc([]string{"user name is empty", "invalid auth token",
		"permission denied", "authentication failed", "Unimplemented"},
		func(refusal string) bool { return strings.Contains(result, refusal) })
}

// openCalls tries each call of etcd's API with a token, or without one.
func openCalls(t *testing.T, p process.Program, token string) (names []string) {
	x := withUsers(t, p)
	root := x.as(x.logIn(0))
	_, err := pb.NewLeaseClient(x.conns[0]).LeaseGrant(root, &pb.LeaseGrantRequest{ID: 7, TTL: 600})
	check(t, err)
	_, err = pb.NewKVClient(x.conns[0]).Put(root, &pb.PutRequest{Key: []byte("k"), Lease: 7})
	check(t, err)

	ctx := x.ctx()
	if token != "" {
		ctx = x.as(token)
	}
	services := (&pb.PutRequest{}).ProtoReflect().Descriptor().ParentFile().Services()
	for i := range services.Len() {
		methods := services.Get(i).Methods()
		for j := range methods.Len() {
			if x.passes(ctx, methods.Get(j)) {
				names = append(names, string(methods.Get(j).Name()))
			}
		}
	}
	return names
}

// docs/compatibility.md has these lists.
func TestWhatAnOlderEtcdServesWithoutAValidToken(t *testing.T) {
	t.Parallel()
	const always = "LeaseKeepAlive LeaseTimeToLive LeaseLeases MemberList Status MoveLeader " +
		"Downgrade"
	for token, want := range map[string]string{
		"":                   always + " LeaseGrant Compact Alarm",
		"aaaaaaaaaaaaaaaa.1": always,
	} {
		theirs, ours := openCalls(t, etcdOf(t, "3.5"), token), openCalls(t, cairnProgram, token)
		only := slices.DeleteFunc(theirs, func(n string) bool { return slices.Contains(ours, n) })
		require.ElementsMatch(t, strings.Fields(want), only, "with the token %q", token)
	}
}
