package states

import (
	"cmp"
	"context"
	"crypto/rand"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// callKind is one call, as a message and for etcd's Go client.
type callKind struct {
	method  string
	request proto.Message
	duplex  bool
	inGo    func(context.Context, *clientv3.Client) error
}

// leaseID is that of a lease that each scene has.
const leaseID = 7

func errorOf[T any](_ T, err error) error { return err }

func opKind(method string, request proto.Message, op clientv3.Op) callKind {
	return callKind{method, request, false,
		func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.Do(ctx, op)) }}
}

func putKind(key, value string) callKind {
	request := &pb.PutRequest{Key: []byte(key), Value: []byte(value)}
	return opKind(pb.KV_Put_FullMethodName, request, clientv3.OpPut(key, value))
}

func getKind(key string) callKind {
	request := &pb.RangeRequest{Key: []byte(key)}
	return opKind(pb.KV_Range_FullMethodName, request, clientv3.OpGet(key))
}

var watchKind = callKind{pb.Watch_Watch_FullMethodName,
	&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("quiet")}}}, true,
	func(ctx context.Context, c *clientv3.Client) error {
		// Watches with the same metadata would share a stream, and so a member.
		ctx = metadata.AppendToOutgoingContext(ctx, "watch", rand.Text())
		first := <-c.Watch(ctx, "quiet", clientv3.WithCreatedNotify())
		if first.Created {
			return nil
		}
		return cmp.Or(first.Err(), ctx.Err(), context.Canceled)
	}}

var kinds = map[string]callKind{
	"put":   putKind("k", "v"),
	"get":   getKind("k"),
	"watch": watchKind,
	"serializable get": opKind(pb.KV_Range_FullMethodName,
		&pb.RangeRequest{Key: []byte("k"), Serializable: true},
		clientv3.OpGet("k", clientv3.WithSerializable())),
	"delete": opKind(pb.KV_DeleteRange_FullMethodName,
		&pb.DeleteRangeRequest{Key: []byte("k")}, clientv3.OpDelete("k")),
	"txn": opKind(pb.KV_Txn_FullMethodName,
		&pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: []byte("k")}}}}},
		clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("k", "")}, nil)),
	"grant": {pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{TTL: 600}, false,
		func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.Grant(ctx, 600)) }},
	"renewal": {pb.Lease_LeaseKeepAlive_FullMethodName,
		&pb.LeaseKeepAliveRequest{ID: leaseID}, true,
		func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.KeepAliveOnce(ctx, leaseID))
		}},
	"members": {pb.Cluster_MemberList_FullMethodName, &pb.MemberListRequest{}, false,
		func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.MemberList(ctx, clientv3.WithSerializable()))
		}},
	"status": {pb.Maintenance_Status_FullMethodName, &pb.StatusRequest{}, false,
		func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.Status(ctx, c.Endpoints()[0]))
		}},
}
