package v3api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// side is one of the two servers, with a connection.
type side struct {
	server *process.Server
	conn   *grpc.ClientConn
	// proxied is set if a gRPC proxy is in front of the server. It shares watches, so that other
	// watches can delay the response to a progress request. Some of its own responses have the
	// revision of the last response instead of the present one.
	proxied bool
}

func startSide(p process.Program, dir string, args ...string) (*side, error) {
	sv, err := process.New(p, dir, args...)
	if err != nil {
		return nil, err
	}
	s := &side{server: sv}
	if err := s.start(); err != nil {
		return s, err
	}
	return s, sv.WaitStorageVersion(context.Background())
}

func (s *side) start() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	if err := s.server.Start(ctx); err != nil {
		return err
	}
	s.conn, err = s.server.Dial()
	return err
}

// crash kills the server and starts it again with the same files.
func (s *side) crash() error {
	return errors.Join(s.conn.Close(), s.server.Kill(), s.start())
}

// commitAndCrash leaves etcd nothing to apply again after the crash. etcd commits its database
// before it computes a hash.
func (s *side) commitAndCrash() error {
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	_, err := pb.NewMaintenanceClient(s.conn).Hash(ctx, &pb.HashRequest{})
	return errors.Join(err, s.crash())
}

func (s *side) stop() error { return errors.Join(s.conn.Close(), s.server.Stop()) }

// alive reports whether the server's process is running.
func (s *side) alive() bool {
	select {
	case <-s.server.Exited():
		return false
	default:
		return true
	}
}

// answer is the response of a server: a message or a status.
type answer struct {
	msg proto.Message
	err *status.Status
}

func (a answer) String() string {
	if a.err != nil {
		return fmt.Sprintf("error %s %q", a.err.Code(), a.err.Message())
	}
	return text(a.msg)
}

// failed converts an error to an answer. protobuf's error texts have a space that is chosen at
// build time.
func failed(err error) answer {
	st, ok := status.FromError(err)
	if !ok {
		st = status.New(codes.Unknown, err.Error())
	}
	return answer{err: status.New(st.Code(), strings.ReplaceAll(st.Message(), "\u00a0", " "))}
}

// rawCodec sends encoded messages, so that a body need not be a valid message.
type rawCodec struct{}

func (rawCodec) Name() string { return "proto" }

func (rawCodec) Marshal(v any) ([]byte, error) {
	if b, ok := v.([]byte); ok {
		return b, nil
	}
	return proto.Marshal(v.(proto.Message))
}

func (rawCodec) Unmarshal(b []byte, v any) error { return proto.Unmarshal(b, v.(proto.Message)) }

// do sends the request and waits for the whole response.
func (s *side) do(o *op, req any) answer {
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	switch o.method {
	case rangeStream:
		return s.rangeStream(ctx, req)
	case keepAlive:
		return s.keepAlive(ctx, req)
	}
	resp := responseOf(o.method)
	if err := s.conn.Invoke(ctx, o.method, req, resp, grpc.ForceCodec(rawCodec{})); err != nil {
		if status.Code(err) == codes.DeadlineExceeded {
			s.server.Dump()
		}
		return failed(err)
	}
	return answer{msg: resp}
}

// rangeStream merges the chunks as a client does. Only the last chunk may have a header. Another
// one leads to an error that no server returns.
func (s *side) rangeStream(ctx context.Context, req any) answer {
	st, err := s.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, rangeStream,
		grpc.ForceCodec(rawCodec{}))
	if err == nil {
		if err = st.SendMsg(req); err == nil {
			err = st.CloseSend()
		}
	}
	if err != nil {
		return failed(err)
	}
	merged, chunks := &pb.RangeResponse{}, 0
	for {
		var r pb.RangeStreamResponse
		err := st.RecvMsg(&r)
		if errors.Is(err, io.EOF) {
			return answer{msg: merged}
		}
		if err != nil {
			return failed(err)
		}
		c := r.GetRangeResponse()
		if merged.Header != nil || (chunks > 0 && len(c.GetKvs()) == 0) {
			return failed(fmt.Errorf("golden: chunk %d came after the last one, or is empty: %s", chunks, text(&r)))
		}
		merged.Kvs = append(merged.Kvs, c.GetKvs()...)
		merged.Header, merged.More, merged.Count = c.GetHeader(), c.GetMore(), c.GetCount()
		chunks++
	}
}

func (s *side) keepAlive(ctx context.Context, req any) answer {
	st, err := s.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		keepAlive, grpc.ForceCodec(rawCodec{}))
	if err == nil {
		err = st.SendMsg(req)
	}
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF, RecvMsg has the reason
		return failed(err)
	}
	var r pb.LeaseKeepAliveResponse
	if err := st.RecvMsg(&r); err != nil {
		return failed(err)
	}
	if err := st.CloseSend(); err != nil {
		return failed(err)
	}
	if err := st.RecvMsg(&pb.LeaseKeepAliveResponse{}); !errors.Is(err, io.EOF) {
		return failed(fmt.Errorf("golden: after CloseSend: %w", err))
	}
	return answer{msg: &r}
}
