// Command hello writes a key, and prints every change below its prefix.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"

	"github.com/cairn-kv/cairn/client"
)

func main() {
	endpoint := flag.String("endpoint", "localhost:2379", "`address` of cairn")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *endpoint); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, endpoint string) error {
	c, err := client.Connect(ctx, endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Put(ctx, "app/color", "green"); err != nil {
		return err
	}
	for w := range c.Watch(ctx, "app/", client.WithPrefix(), client.WithRev(1)) {
		for _, e := range w.Events {
			fmt.Printf("%s is now %s\n", e.Kv.Key, e.Kv.Value)
		}
	}
	return ctx.Err()
}
