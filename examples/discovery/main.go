// Command discovery registers an instance of a service, or prints all instances.
//
//	discovery 10.0.0.1:8080    register this address until Ctrl-C
//	discovery                  print all instances, now and after each change
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"time"

	"github.com/cairn-kv/cairn/client"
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
		err = register(ctx, c, flag.Arg(0))
	} else {
		err = follow(ctx, c)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// docs:begin register

// register announces an instance until ctx ends, or until the process dies.
func register(ctx context.Context, c *client.Client, addr string) error {
	web := registry.Service{Client: c, Name: "web", TTL: 10 * time.Second}
	me, err := web.Register(ctx, registry.Instance{Addr: addr})
	if err != nil {
		return err
	}
	defer me.Close() // a clean stop: callers know at once
	fmt.Println("registered", me.Addr())
	<-ctx.Done()
	return nil
}

// docs:end
// docs:begin follow

// follow prints all instances that live, now and after each change.
func follow(ctx context.Context, c *client.Client) error {
	web := registry.Service{Client: c, Name: "web"}
	for instances, err := range web.Instances(ctx) {
		if err != nil {
			return err
		}
		fmt.Printf("%d instances:", len(instances))
		for _, in := range instances {
			fmt.Print(" ", in.Addr)
		}
		fmt.Println()
	}
	return nil
}

// docs:end
