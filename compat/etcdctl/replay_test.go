package etcdctl

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/wire/changemark"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// message holds any message as unknown fields.
type message = emptypb.Empty

type exchange struct {
	request  string
	response *message
	err      error
}

// replayer is a gRPC proxy that records unary calls, and then repeats each response once.
type replayer struct {
	server    *grpc.ClientConn
	mu        sync.Mutex
	recording bool
	recorded  []exchange
	// keepKeys drops deletions. The second tool gets the lock of the first one, and would notice
	// that its key is gone. It revokes the lease at its end.
	keepKeys atomic.Bool
}

func deletes(method string, body []byte) bool {
	var txn pb.TxnRequest
	return method == pb.KV_DeleteRange_FullMethodName ||
		method == pb.KV_Txn_FullMethodName && proto.Unmarshal(body, &txn) == nil &&
			len(txn.Success) == 1 && txn.Success[0].GetRequestDeleteRange() != nil
}

func (p *replayer) record(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recording = on
}

// unused returns the recorded requests that have not come again, and forgets them.
func (p *replayer) unused() (lines string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.recorded {
		lines += e.request + "\n"
	}
	p.recorded = nil
	return lines
}

func (p *replayer) handle(_ any, in grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(in)
	md, _ := metadata.FromIncomingContext(in.Context())
	ctx := metadata.NewOutgoingContext(in.Context(), metadata.MD{"token": md["token"]})
	switch path.Base(method) {
	case "Watch", "LeaseKeepAlive", "Snapshot", "RangeStream":
		out, err := p.server.NewStream(ctx,
			&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		if err != nil {
			return err
		}
		go func() {
			_ = forward(in.RecvMsg, out.SendMsg) // the other direction gets the error, too
			_ = out.CloseSend()
		}()
		return forward(out.RecvMsg, in.SendMsg)
	}
	var request message
	if err := in.RecvMsg(&request); err != nil {
		return err
	}
	body := request.ProtoReflect().GetUnknown()
	if id, ok := requestid.Parse(body); ok { // etcd ignores it
		body = bytes.Replace(body, id.Append(nil), nil, 1)
	}
	if mark, ok := changemark.Find(body); ok { // and this, too
		body = bytes.Replace(body, mark.Append(nil), nil, 1)
	}
	e := exchange{response: &message{}, request: fmt.Sprintf("%s %q, with a token: %t",
		method, body, len(md["token"]) > 0)}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.recorded, func(r exchange) bool { return r.request == e.request })
	if !p.recording && i >= 0 {
		e = p.recorded[i]
		p.recorded = slices.Delete(p.recorded, i, i+1)
	} else if p.recording && p.keepKeys.Load() && deletes(method, body) {
		p.recorded = append(p.recorded, e)
	} else if e.err = p.server.Invoke(ctx, method, &request, e.response); p.recording {
		p.recorded = append(p.recorded, e)
	}
	if e.err != nil {
		return e.err
	}
	return in.SendMsg(e.response)
}

func forward(receive, send func(any) error) (err error) {
	for err == nil {
		var m message
		if err = receive(&m); err == nil {
			err = send(&m)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
