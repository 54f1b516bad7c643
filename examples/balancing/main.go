// Command balancing spreads gRPC calls over all servers that live.
//
//	balancing 127.0.0.1:9001    run a server
//	balancing                   call a server every second, each time the next one
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/resolver"
	"github.com/cairn-kv/cairn/client/registry"
)

func main() {
	endpoint := flag.String("endpoint", "localhost:2379", "`address` of cairn")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	c, err := client.Connect(ctx, *endpoint)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if flag.NArg() > 0 {
		err = serve(ctx, c, flag.Arg(0))
	} else {
		err = call(ctx, c)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// docs:begin serve

// serve runs a gRPC server and registers it. A program of yours has its own service here.
func serve(ctx context.Context, c *client.Client, addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	healthpb.RegisterHealthServer(s, health.NewServer())
	shop := registry.Service{Client: c, Name: "shop", TTL: 10 * time.Second}
	me, err := shop.Register(ctx, registry.Instance{Addr: l.Addr().String()})
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() {
		me.Close() // no new calls
		s.GracefulStop()
	})
	fmt.Println("serving on", me.Addr())
	return s.Serve(l)
}

// docs:end
// docs:begin call

// call calls a server every second. The name etcd:///shop stands for all that are registered.
func call(ctx context.Context, c *client.Client) error {
	find, err := resolver.NewBuilder(c)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient("etcd:///shop", grpc.WithResolvers(find),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	for ctx.Err() == nil {
		var server peer.Peer
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{},
			grpc.WaitForReady(true), grpc.Peer(&server))
		if err != nil {
			fmt.Println("failed:", err)
		} else {
			fmt.Println("answer of", server.Addr)
		}
		time.Sleep(time.Second)
	}
	return nil
}

// docs:end
