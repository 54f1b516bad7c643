// Command configuration follows the settings of a program, or changes one.
//
//	configuration                  print the settings, and each change
//	configuration log-level debug  change a setting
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
	c, err := client.Connect(ctx, *endpoint)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if flag.NArg() == 2 {
		err = settings(c).Put(ctx, flag.Arg(0), flag.Arg(1))
	} else {
		err = follow(ctx, c)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// docs:begin follow

func settings(c *client.Client) client.Table[string] {
	return client.Table[string]{Client: c, Prefix: "config/shop/"}
}

// follow applies all settings, and then each change. It goes on after the connection was lost.
func follow(ctx context.Context, c *client.Client) error {
	for batch, err := range settings(c).FollowBatches(ctx) {
		if err != nil {
			return err
		}
		for _, typo := range batch.Invalid { // in a Table of structs
			fmt.Println(typo.Key, "keeps its last good value:", typo.Err)
		}
		for _, change := range batch.Changes {
			if change.Deleted {
				fmt.Println(change.Key, "has its default again")
			} else {
				fmt.Println(change.Key, "is", change.Value)
			}
		}
		fmt.Println("all settings are known") // use them here: no transaction is half applied
	}
	return nil
}

// docs:end
