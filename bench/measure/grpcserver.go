package measure

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process/launcher"
)

// grpcServerVariable has the kind of a server and its address, for a process that serves fixedKV.
const grpcServerVariable = "CAIRN_BENCH_GRPC_SERVER"

const (
	ownServer    = "own"
	grpcGoServer = "grpc-go"
)

// grpcServerScene shows what the own server of gRPC saves. Both servers have the same handler and
// the same codec, and no store behind them.
func grpcServerScene(p *Plan) *scene {
	sc := &scene{standalone: true}
	for _, clients := range []int{1, p.Writers, p.Clients} {
		sc.rows = append(sc.rows, row{work: fmt.Sprintf("gRPC server: get, %d clients", clients),
			measure: compareGRPCServers(clients), targets: targets{never(report.OfGRPCGo, 0.6)}})
	}
	return sc
}

func compareGRPCServers(clients int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		other, err := loadGRPCServer(ctx, s.plan, grpcGoServer, clients)
		if err != nil {
			return nil, err
		}
		own, err := loadGRPCServer(ctx, s.plan, ownServer, clients)
		if err != nil {
			return nil, err
		}
		return report.Sample{report.CPUPerOp: own[report.CPUPerOp],
			report.OfGRPCGo: own[report.CPUPerOp] / other[report.CPUPerOp]}, nil
	}
}

func loadGRPCServer(ctx context.Context, p *Plan, kind string, clients int) (report.Sample, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	addr, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	var server launcher.Server
	err = server.Run(&exec.Cmd{Path: self, Args: []string{self},
		Env: append(os.Environ(), grpcServerVariable+"="+kind+" "+addr)})
	if err != nil {
		return nil, err
	}
	defer server.Kill()

	var cs conns
	defer func() { _ = cs.close() }()
	q := rangeBody([]byte("key"))
	get := func(ctx context.Context, c conn) error {
		var size int
		return c.Invoke(ctx, methodRange, q, &size, raw)
	}
	for range min(clients, p.Conns) {
		c, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		cs = append(cs, c)
		if err := server.Poll(ctx, func() error { return get(ctx, c) }); err != nil {
			return nil, err
		}
	}
	return p.loop(ctx, server.CPU, nil, clients, func(_ context.Context, i int) (call, error) {
		return func(ctx context.Context) error { return get(ctx, cs[i%len(cs)]) }, nil
	})
}

// fixedKV answers each get with the same value.
type fixedKV struct{ pb.UnimplementedKVServer }

func (fixedKV) Range(_ context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 2}, Count: 1,
		Kvs: []*mvccpb.KeyValue{{Key: q.Key, Value: make([]byte, valueSize)}}}, nil
}

// ServeGRPCIfAsked returns at once, unless a measurement has started this program as its server.
func ServeGRPCIfAsked() {
	kind, addr, asked := strings.Cut(os.Getenv(grpcServerVariable), " ")
	if !asked {
		return
	}
	var server interface {
		grpc.ServiceRegistrar
		Serve(net.Listener) error
	} = grpc.NewServer()
	if kind == ownServer {
		server = rpc.NewServer(rpc.Config{Codec: encoding.GetCodecV2(proto.Name),
			MaxMessageBytes: 1 << 20, MaxHeaderBytes: 1 << 16, HandshakeTimeout: time.Minute})
	}
	pb.RegisterKVServer(server, fixedKV{})
	listener, err := net.Listen("tcp", addr)
	if err == nil {
		err = server.Serve(listener)
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
