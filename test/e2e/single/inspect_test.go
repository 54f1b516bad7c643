//go:build e2e && linux

package single

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// inspector calls the Inspect service of a member, over gRPC and as JSON.
type inspector struct {
	t    *testing.T
	conn *grpc.ClientConn
	url  string
}

func newInspector(t *testing.T, m *process.Member) *inspector {
	conn, err := grpc.NewClient(m.Client,
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &inspector{t, conn, m.URL()}
}

func inspectMethod(name string) protoreflect.MethodDescriptor {
	service := inspectpb.File_api_inspect_v1_inspect_proto.Services().Get(0)
	return service.Methods().ByName(protoreflect.Name(name))
}

// grpc calls a method with the token of a user, and returns the first message of the answer.
func (i *inspector) grpc(name, token string, q proto.Message) (proto.Message, error) {
	ctx, cancel := context.WithCancel(testtime.Context(i.t))
	defer cancel()
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
	}
	m := inspectMethod(name)
	st, err := i.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true},
		fmt.Sprintf("/%s/%s", m.Parent().FullName(), name))
	require.NoError(i.t, err)
	require.NoError(i.t, st.SendMsg(q))
	require.NoError(i.t, st.CloseSend())
	a := dynamicpb.NewMessage(m.Output())
	return a, st.RecvMsg(a)
}

// json does the same over HTTP.
func (i *inspector) json(name, token string, q proto.Message) (proto.Message, error) {
	ctx, cancel := context.WithCancel(testtime.Context(i.t))
	defer cancel()
	text, err := protojson.Marshal(q)
	require.NoError(i.t, err)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost,
		i.url+"/cairn/v1/inspect/"+strings.ToLower(name), strings.NewReader(string(text)))
	require.NoError(i.t, err)
	if token != "" {
		r.Header.Set("Authorization", token)
	}
	resp, err := http.DefaultClient.Do(r)
	require.NoError(i.t, err)
	defer resp.Body.Close()
	m := inspectMethod(name)
	line := ""
	if m.IsStreamingServer() {
		if line, err = bufio.NewReader(resp.Body).ReadString('\n'); err == io.EOF {
			err = nil // an error has no line end
		}
		line = strings.TrimSuffix(strings.TrimPrefix(line, `{"result":`), "}\n")
	} else {
		var b []byte
		b, err = io.ReadAll(resp.Body)
		line = string(b)
	}
	require.NoError(i.t, err)
	if resp.StatusCode != http.StatusOK {
		code := map[int]codes.Code{http.StatusForbidden: codes.PermissionDenied,
			http.StatusBadRequest: codes.InvalidArgument}[resp.StatusCode]
		return nil, status.Error(code, line)
	}
	a := dynamicpb.NewMessage(m.Output())
	require.NoError(i.t, protojson.Unmarshal([]byte(line), a), line)
	return a, nil
}

// TestInspectPermissions calls every method as several users, over gRPC and as JSON. Every answer
// has only what the user may read.
func TestInspectPermissions(t *testing.T) {
	t.Parallel()
	s := process.StartSingle(t, "--bcrypt-cost", "4", "--enable-v2=false", "--audit-log",
		filepath.Join(t.TempDir(), "audit.log"), "--audit-log-level", "all")
	c := s.Connect()
	ctx := testtime.Context(t)
	lease, err := c.Grant(ctx, 3600)
	require.NoError(t, err)
	for _, key := range []string{"a/1", "a/2", "b/1", "c/1/x", "c/1/y", "secret/1"} {
		_, err = c.Put(ctx, key, "value")
		require.NoError(t, err)
	}
	_, err = c.Put(ctx, "secret/leased", "value", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	i := newInspector(t, s)

	// Without users, everybody may see everything.
	r, err := i.grpc("Keys", "", &inspectpb.KeysRequest{})
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(r), "secret/leased")

	shown, err := exec.Command(process.Binary, "top", "--once", "--endpoints",
		s.Client).CombinedOutput()
	require.NoError(t, err, string(shown))
	require.Regexp(t, `(?m)^ Works.*\n 7 keys .*\n PREFIX .*\n( .*\n)* secret/ +2 `, string(shown))

	tokens := map[string]string{"nobody": ""}
	for user, ranges := range map[string][]string{"root": nil, "reader": {"a/"},
		"two": {"a/", "c/"}, "none": nil} {
		_, err := c.UserAdd(ctx, user, user)
		require.NoError(t, err)
		if user == "root" {
			_, err = c.UserGrantRole(ctx, user, "root")
			require.NoError(t, err)
		}
		if len(ranges) > 0 {
			_, err = c.RoleAdd(ctx, user)
			require.NoError(t, err)
			for _, prefix := range ranges {
				_, err = c.RoleGrantPermission(ctx, user, prefix,
					clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermRead))
				require.NoError(t, err)
			}
			_, err = c.UserGrantRole(ctx, user, user)
			require.NoError(t, err)
		}
	}
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
	for _, user := range []string{"root", "reader", "two", "none"} {
		a, err := c.Authenticate(ctx, user, user)
		require.NoError(t, err)
		tokens[user] = a.Token
	}
	c = s.Connect(func(cfg *clientv3.Config) { cfg.Username, cfg.Password = "root", "root" })
	for _, key := range []string{"a/1", "secret/1"} {
		w := c.Watch(t.Context(), key, clientv3.WithCreatedNotify()) // until the end of the test
		<-w
	}

	const refused = "refused"
	secret := []byte("secret/1")
	for _, c := range []struct {
		method string
		q      proto.Message
		// want has what the answer contains for each user, or refused. "!x" stands for an answer
		// without x.
		want map[string]string
	}{
		{"Cluster", &inspectpb.ClusterRequest{}, map[string]string{"root": "root:true",
			"reader": "!root:true", "two": `user:"two"`, "none": `user:"none"`}},
		{"Tree", &inspectpb.TreeRequest{}, map[string]string{"root": "secret/", "reader": "!secret",
			"two": "!b/", "none": refused}},
		{"Tree", &inspectpb.TreeRequest{Order: inspectpb.Order_SIZE, Split: true},
			map[string]string{"root": "secret/", "reader": "total:{keys:2", "two": "total:{keys:4",
				"none": refused}},
		{"Tree", &inspectpb.TreeRequest{Prefix: []byte("secret/")}, map[string]string{
			"root": "secret/1", "reader": refused, "two": refused, "none": refused}},
		{"Keys", &inspectpb.KeysRequest{}, map[string]string{"root": "count:7", "reader": "count:2",
			"two": "count:4", "none": refused}},
		{"Keys", &inspectpb.KeysRequest{Position: 6}, map[string]string{"root": "secret/leased",
			"reader": "!rows", "two": "!rows", "none": refused}},
		{"Keys", &inspectpb.KeysRequest{Key: secret}, map[string]string{"root": "count:1",
			"reader": refused, "two": refused, "none": refused}},
		{"Search", &inspectpb.SearchRequest{Text: "VAL", Values: true}, map[string]string{
			"root": "searched:7", "reader": "searched:2", "two": "!secret", "none": refused}},
		{"Search", &inspectpb.SearchRequest{Key: secret, Text: "v"}, map[string]string{
			"root": "searched:1", "reader": refused, "two": refused, "none": refused}},
		{"History", &inspectpb.HistoryRequest{Key: secret, Values: true}, map[string]string{
			"root": `value:"value"`, "reader": refused, "two": refused, "none": refused}},
		{"History", &inspectpb.HistoryRequest{Key: []byte("a/1")}, map[string]string{
			"root": `address:"127.0.0.1:`, "reader": "!address", "two": "!address",
			"none": refused}},
		{"Watchers", &inspectpb.WatchersRequest{}, map[string]string{
			"root": `address:"127.0.0.1:`, "reader": "count:1", "two": "!secret", "none": refused}},
		{"Watchers", &inspectpb.WatchersRequest{Key: secret}, map[string]string{
			"root": "count:1", "reader": refused, "two": refused, "none": refused}},
		{"Leases", &inspectpb.LeasesRequest{}, map[string]string{
			"root": "secret/leased", "reader": "!leases", "two": "!leases", "none": "!leases"}},
		{"Events", &inspectpb.EventsRequest{Revision: 2, Ranges: []*inspectpb.Interval{{}}},
			map[string]string{"root": "count:7", "reader": "count:2", "two": "count:4",
				"none": refused}},
		{"Events", &inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{Key: secret}}},
			map[string]string{"root": "revision:8", "reader": refused, "two": refused,
				"none": refused}},
		{"Access", &inspectpb.AccessRequest{Key: []byte("a/1")}, map[string]string{
			"root": "allowed:true", "reader": `role:"reader"`, "two": `role:"two"`,
			"none": "!allowed"}},
		{"Access", &inspectpb.AccessRequest{Key: secret, Everybody: true}, map[string]string{
			"root": `users:{user:"root"`, "reader": refused, "two": refused, "none": refused}},
		{"Access", &inspectpb.AccessRequest{Key: secret, User: "two"}, map[string]string{
			"root": "!allowed", "reader": refused, "two": "!allowed", "none": refused}},
		{"Audit", &inspectpb.AuditRequest{Class: "write"}, map[string]string{
			"root": "secret/leased", "reader": refused, "two": refused, "none": refused}},
	} {
		c.want["nobody"] = refused
		for user, want := range c.want {
			who := fmt.Sprintf("%s of %v as %s", c.method, c.q, user)
			for kind, call := range map[string]func(string, string, proto.Message) (proto.Message,
				error){"gRPC": i.grpc, "JSON": i.json} {
				a, err := call(c.method, tokens[user], c.q)
				text := strings.ReplaceAll(fmt.Sprint(a), "  ", " ")
				if want == refused {
					require.Error(t, err, "%s over %s: %s", who, kind, text)
					require.Contains(t, []codes.Code{codes.PermissionDenied, codes.InvalidArgument},
						status.Code(err), "%s over %s: %v", who, kind, err)
					continue
				}
				require.NoError(t, err, "%s over %s", who, kind)
				if without, ok := strings.CutPrefix(want, "!"); ok {
					require.NotContains(t, text, without, "%s over %s", who, kind)
				} else {
					require.Contains(t, text, want, "%s over %s", who, kind)
				}
			}
		}
	}
}
