// Command heartbeat reports the state of a machine, or tells which machines are gone.
//
//	heartbeat web-1     report until Ctrl-C
//	heartbeat           print each change
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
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
		err = report(ctx, c, flag.Arg(0))
	} else {
		err = monitor(ctx, c)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// State is what a machine reports.
type State struct {
	Goroutines int
	At         time.Time
}

func machines(c *client.Client) client.Table[State] {
	return client.Table[State]{Client: c, Prefix: "machines/"}
}

// report writes the state every 3 s. The key disappears 10 s after the process has died.
func report(ctx context.Context, c *client.Client, name string) error {
	s, err := concurrency.NewSession(c, concurrency.WithTTL(10))
	if err != nil {
		return err
	}
	defer s.Close() // a clean stop: the monitor knows at once
	for {
		state := State{Goroutines: runtime.NumGoroutine(), At: time.Now()}
		if err := machines(c).Put(ctx, name, state, client.WithLease(s.Lease())); err != nil {
			return err
		}
		select {
		case <-time.After(3 * time.Second):
		case <-s.Done():
			return errors.New("no connection for 10 s: start again")
		case <-ctx.Done():
			return nil
		}
	}
}

// monitor prints which machines come and go, with the last state of each.
func monitor(ctx context.Context, c *client.Client) error {
	last := map[string]State{}
	for change, err := range machines(c).Follow(ctx) {
		if errors.As(err, new(*client.DecodeError)) {
			fmt.Println(err) // one bad report must not stop the monitor
			continue
		}
		if err != nil {
			return err
		}
		before, known := last[change.Key]
		switch {
		case change.Synced:
			fmt.Println(len(last), "machines")
		case change.Deleted:
			delete(last, change.Key)
			fmt.Println(change.Key, "is gone. Last report:", before.At.Format(time.TimeOnly))
		default:
			last[change.Key] = change.Value
			if !known {
				fmt.Println(change.Key, "is up")
			}
		}
	}
	return nil
}
