package grpcproxy

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

var (
	errPermission = rpctypes.ErrPermissionDenied
	errUserEmpty  = rpctypes.ErrUserEmpty
)

// outgoing returns the context for a call to a member, with the metadata of the client's call. gRPC
// and the proxy's client set some of them anew.
func outgoing(ctx context.Context) context.Context {
	in, _ := metadata.FromIncomingContext(ctx)
	out := metadata.MD{}
	for k, v := range in {
		if !strings.HasPrefix(k, ":") && !strings.HasPrefix(k, "grpc-") && k != "user-agent" &&
			k != "content-type" && k != rpctypes.MetadataClientAPIVersionKey {
			out[k] = v
		}
	}
	// The client behind the proxy may not retry, and must not fail sooner than at a member.
	return metadata.NewOutgoingContext(context.WithValue(ctx, refusal.Patient{}, true), out)
}

func remoteOf(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		return p.Addr.String()
	}
	return ""
}

// connectWithin is how long a call waits for a member. Then the client learns that none can be
// reached.
const connectWithin = 3 * time.Second

// awaitMember waits until the proxy is connected to a member, so that clients do not notice a
// restart. If no member can be reached in time, the call itself fails with the reason.
func awaitMember(ctx context.Context, conn *grpc.ClientConn) {
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	for s := conn.GetState(); s == connectivity.Connecting || s == connectivity.TransientFailure; {
		if !conn.WaitForStateChange(ctx, s) {
			return
		}
		s = conn.GetState()
	}
}

// callOptions are those of all calls to members. awaitMember has waited for a connection before.
var callOptions = []grpc.CallOption{grpc.ForceCodecV2(codec{}), grpc.WaitForReady(false)}

// forwardUnary forwards a call with one response. The client sends it again if that does no harm.
func (p *Proxy) forwardUnary(ctx context.Context, c *client.Client, name string, req *message,
	st grpc.ServerStream) error {
	var header, trailer metadata.MD
	resp := new(message)
	invoke := func() error {
		return c.ActiveConnection().Invoke(outgoing(ctx), name, req, resp,
			append(callOptions[:2:2], grpc.Header(&header), grpc.Trailer(&trailer))...)
	}
	err := invoke()
	if err == nil && p.cfg.Ordered && p.isOld(name, req, resp) {
		// Without the option serializable, the member answers with the present state.
		resp.free()
		makeLinearizable(req)
		err = invoke()
	}
	st.SetTrailer(trailer)
	if err != nil {
		return err
	}
	defer resp.free()
	if err := p.namespace.toClient(name, resp); err != nil {
		return err
	}
	if err := st.SetHeader(header); err != nil {
		return err
	}
	return st.SendMsg(resp)
}

// serializableField is the number of RangeRequest.serializable.
const serializableField = 7

// makeLinearizable overrides the option serializable of a RangeRequest.
func makeLinearizable(req *message) {
	req.replace(protowire.AppendVarint(protowire.AppendTag(req.data.Materialize(),
		serializableField, protowire.VarintType), 0))
}

// isOld notes the revision of a response. It reports whether a serializable read has returned a
// state that is older than one that the proxy has returned before.
func (p *Proxy) isOld(name string, req, resp *message) bool {
	if !strings.HasPrefix(name, "/etcdserverpb.KV/") {
		return false
	}
	body := resp.data.Materialize()
	if name == pb.KV_RangeStream_FullMethodName {
		body = firstField(body) // the RangeResponse
	}
	rev := revisionOf(body)
	for {
		newest := p.newest.Load()
		if rev < newest {
			var r pb.RangeRequest
			return name == pb.KV_Range_FullMethodName &&
				proto.Unmarshal(req.data.Materialize(), &r) == nil && r.Serializable
		}
		if p.newest.CompareAndSwap(newest, rev) {
			return false
		}
	}
}

// revisionOf returns the revision in the header of a response. All responses of the KV service have
// the header first, in field 1.
func revisionOf(b []byte) int64 {
	var h pb.ResponseHeader
	if proto.Unmarshal(firstField(b), &h) != nil {
		return 0
	}
	return h.Revision
}

// firstField returns the message in field 1, or nil if b does not begin with one.
func firstField(b []byte) []byte {
	num, typ, n := protowire.ConsumeTag(b)
	if n < 0 || num != 1 || typ != protowire.BytesType {
		return nil
	}
	field, _ := protowire.ConsumeBytes(b[n:])
	return field
}

// forwardStream forwards a call with many responses.
func (p *Proxy) forwardStream(ctx context.Context, c *client.Client, name string, req *message,
	st grpc.ServerStream) error {
	ordered := p.cfg.Ordered && name == pb.KV_RangeStream_FullMethodName
	if ordered {
		makeLinearizable(req) // only the last chunk would show that the others were too old
	}
	up, err := c.ActiveConnection().NewStream(outgoing(ctx), &grpc.StreamDesc{ServerStreams: true},
		name, callOptions...)
	if err != nil {
		return err
	}
	if err := up.SendMsg(req); err != nil && !errors.Is(err, io.EOF) {
		return err // io.EOF: RecvMsg returns the reason
	}
	if err := up.CloseSend(); err != nil {
		return err
	}
	for {
		resp := new(message)
		if err := up.RecvMsg(resp); err != nil {
			st.SetTrailer(up.Trailer())
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		if ordered {
			p.isOld(name, req, resp) // it notes the revision for later reads
		}
		err := p.namespace.toClient(name, resp)
		if err == nil {
			err = st.SendMsg(resp)
		}
		resp.free()
		if err != nil {
			return err
		}
	}
}
