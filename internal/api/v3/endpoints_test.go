package v3

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
	"github.com/cairn-kv/cairn/test/testtime"
)

// noHealer is never called, because no caller has the permission.
type noHealer struct{ Healer }

// site is a server with all services, and a connection to it.
type site struct {
	*Server
	member *member
	conn   *grpc.ClientConn
}

func newSite(t *testing.T, m *member) *site {
	s := newTestServer(t, m, nil)
	s.RegisterHealer(noHealer{})
	inspector := inspect.New(inspect.Config{Member: m,
		Access: s.Access(), Allow: s.Allow, Owners: s.Owners()})
	s.Register(&inspectpb.Inspect_ServiceDesc, inspector)
	s.Register(&inspectpb.Coordination_ServiceDesc, inspector)
	s.Register(&inspectpb.Past_ServiceDesc, inspector)
	l := bufconn.Listen(1 << 16)
	go func() { _ = s.Serve(l) }()
	conn, err := grpc.NewClient("passthrough:memory", grpc.WithTransportCredentials(
		insecure.NewCredentials()), grpc.WithContextDialer(func(ctx context.Context, _ string) (
		net.Conn, error) {
		return l.DialContext(ctx)
	}))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &site{s, m, conn}
}

// bytesCodec sends and receives encoded messages.
type bytesCodec struct{}

func (bytesCodec) Name() string                       { return "proto" }
func (bytesCodec) Marshal(v any) ([]byte, error)      { return v.([]byte), nil }
func (bytesCodec) Unmarshal(data []byte, v any) error { *v.(*[]byte) = data; return nil }

// call calls a method as a user, and returns the error of the first response. A watch that is
// refused is also an error.
func (s *site) call(t *testing.T, user, method string, body []byte) error {
	ctx := testtime.Context(t)
	if user != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", user)
	}
	st, err := s.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		method, grpc.ForceCodec(bytesCodec{}))
	require.NoError(t, err)
	if st.SendMsg(body) == nil &&
		method != pb.Watch_Watch_FullMethodName { // it ends after the client's requests
		_ = st.CloseSend()
	}
	var answer []byte
	if err := st.RecvMsg(&answer); err != nil {
		return err
	}
	r := new(pb.WatchResponse)
	if method == pb.Watch_Watch_FullMethodName && proto.Unmarshal(answer, r) == nil && r.Canceled {
		code := codes.Unknown
		if strings.Contains(r.CancelReason, wire.ErrPermissionDenied.Error()) {
			code = codes.PermissionDenied
		}
		return status.Error(code, r.CancelReason)
	}
	return nil
}

// bodies returns a request that uses the key z/x for each method. One request fits all methods that
// are not in the map.
func bodies(t *testing.T) map[string][]byte {
	key := []byte("z/x")
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}}
	leader := append([]byte{10, 5, 18, 3}, key...) // field 1 is a message with the key in field 2
	out := map[string][]byte{access.ProclaimMethod: leader, access.ResignMethod: leader}
	for method, m := range map[string]proto.Message{
		pb.KV_Txn_FullMethodName: &pb.TxnRequest{Success: []*pb.RequestOp{put}},
		access.RepeatTxnMethod:   &pb.TxnRequest{Success: []*pb.RequestOp{put}},
		pb.Watch_Watch_FullMethodName: &pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
				Key: key}}},
		pb.Lease_LeaseGrant_FullMethodName:      &pb.LeaseGrantRequest{TTL: 60},
		pb.Lease_LeaseRevoke_FullMethodName:     &pb.LeaseRevokeRequest{ID: 5},
		pb.Lease_LeaseKeepAlive_FullMethodName:  &pb.LeaseKeepAliveRequest{ID: 5},
		pb.Lease_LeaseTimeToLive_FullMethodName: &pb.LeaseTimeToLiveRequest{ID: 5},
		pb.Cluster_MemberAdd_FullMethodName: &pb.MemberAddRequest{
			PeerURLs: []string{"http://a:1"}},
		pb.Cluster_MemberUpdate_FullMethodName: &pb.MemberUpdateRequest{
			PeerURLs: []string{"http://a:1"}},
		pb.Maintenance_Alarm_FullMethodName: &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE},
		inspectpb.Inspect_Events_FullMethodName: &inspectpb.EventsRequest{
			Ranges: []*inspectpb.Interval{{Key: key}}},
	} {
		b, err := proto.Marshal(m)
		require.NoError(t, err)
		out[method] = b
	}
	return out
}

func bodyOf(all map[string][]byte, method string) []byte {
	if b, ok := all[method]; ok {
		return b
	}
	return []byte("\x0a\x03z/x") // field 1 is a key or a name in all other requests
}

// TestEveryMethodHasARow: a new method needs a row that says who may call it, how it counts for the
// limits, and how it is logged.
func TestEveryMethodHasARow(t *testing.T) {
	s := newSite(t, newMember(t))
	registered := map[string]bool{access.ListAlarms: true}
	for service, info := range s.GetServiceInfo() {
		for _, m := range info.Methods {
			name := "/" + service + "/" + m.Name
			registered[name] = true
			row := methods.Of(name)
			require.True(t, row.Known(), "add %s to internal/wire/methods/table.go", name)
			require.Equal(t, m.IsServerStream, row.Shape.Streams(), name)
			require.Equal(t, m.IsClientStream, row.Shape == methods.Duplex, name)
		}
	}
	for name := range access.Methods {
		require.True(t, registered[name], "%s is not served: remove its row", name)
	}
}

// TestPermissionsOfMethods: while authentication is on, every method requires the permission in its
// row.
func TestPermissionsOfMethods(t *testing.T) {
	m := newMember(t)
	m.must(t, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 5, TTL: 60})
	m.must(t, wire.KindPut, &pb.PutRequest{Key: []byte("z/x"), Lease: 5})
	m.addUsers(t) // ann may read and write a/
	s, all := newSite(t, m), bodies(t)
	for method, e := range access.Methods {
		if e.Permission == access.Anyone || method == access.ListAlarms {
			continue
		}
		body := bodyOf(all, method)
		code, text := outcome(s.call(t, "", method, body))
		require.True(t, refusesCaller(method, code, text), "%s accepts callers without credentials: %v %s", method, code, text)
		switch e.Permission {
		case access.Keys, access.Owner, access.Administrator:
			code, text = outcome(s.call(t, "ann", method, body))
			require.True(t, refusesCaller(method, code, text), "%s accepts a user without the permission: %v %s", method, code,
				text)
		}
	}
}

// TestRatesOfMethods: every method that counts for the limits is rejected when the limits are used
// up.
func TestRatesOfMethods(t *testing.T) {
	m := newMember(t)
	eng := mem.New()
	table, err := limits.Open(eng)
	require.NoError(t, err)
	rule, err := limits.ParseRule(
		[]byte(`{"kind":"prefix","name":"eg==","writesPerSecond":1,"readsPerSecond":1}`),
	) // z
	require.NoError(t, err)
	require.NoError(t, table.Set(eng.NewBatch(), rule))
	m.limits = table.View()
	s, all := newSite(t, m), bodies(t)
	for method, e := range access.Methods {
		if e.Rate == access.Unlimited ||
			method == pb.Lease_LeaseGrant_FullMethodName { // it counts for its user alone
			continue
		}
		require.True(t, refusedByRate(t, s, method, bodyOf(all, method)), method)
	}
}

// refusedByRate uses up the limit, and reports whether the next call is rejected. The limit allows
// another operation after one second. If the call came later than that, refusedByRate tries again.
func refusedByRate(t *testing.T, s *site, method string, body []byte) bool {
	z := wire.One("z")
	for {
		began := time.Now()
		_ = s.interceptor.access.Allow(t.Context(), func(c *access.Cost) { c.Write(z) })
		_ = s.interceptor.access.Allow(t.Context(), func(c *access.Cost) { c.Read(z) })
		err := s.call(t, "", method, body)
		if status.Code(err) == codes.ResourceExhausted {
			return true
		}
		if time.Since(began) < time.Second { // real time: a slow attempt does not count
			t.Log(method, err)
			return false
		}
	}
}
