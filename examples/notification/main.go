// Command notification sends a command to all agents and collects their answers.
//
//	notification agent a1        run an agent until Ctrl-C
//	notification send reload     send a command, and print the answers
package main

import (
	"context"
	"errors"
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
	switch flag.Arg(0) {
	case "agent":
		err = agent(ctx, c, flag.Arg(1))
	case "send":
		err = send(ctx, c, flag.Arg(1))
	default:
		flag.Usage()
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// agent carries out each command that it has not answered yet, and writes an answer.
func agent(ctx context.Context, c *client.Client, name string) error {
	agents := registry.Service{Client: c, Name: "agents", TTL: 10 * time.Second}
	me, err := agents.Register(ctx, registry.Instance{Addr: name})
	if err != nil {
		return err
	}
	defer me.Close()
	commands := client.Table[string]{Client: c, Prefix: "commands/"}
	answers := client.Table[string]{Client: c, Prefix: "answers/"}
	for command, err := range commands.Follow(ctx) {
		if err != nil {
			return err
		}
		if command.Synced {
			fmt.Println("ready")
		}
		if command.Synced || command.Deleted {
			continue
		}
		answer := command.Key + "/" + name
		if _, err := answers.Get(ctx, answer); !errors.Is(err, client.ErrNotFound) {
			if err != nil {
				return err
			}
			continue // done before a restart
		}
		fmt.Println("doing", command.Value)
		if err := answers.Put(ctx, answer, "done"); err != nil {
			return err
		}
	}
	return nil
}

// send writes a command and waits until every agent that lives has answered. Then it deletes the
// command, so that later agents do not carry it out.
func send(ctx context.Context, c *client.Client, command string) error {
	id := time.Now().UTC().Format("20060102T150405.000000000")
	if _, err := c.Put(ctx, "commands/"+id, command); err != nil {
		return err
	}
	agents := registry.Service{Client: c, Name: "agents"}
	answers, err := client.Table[string]{Client: c, Prefix: "answers/" + id + "/"}.Cache(ctx)
	if err != nil {
		return err
	}
	defer answers.Close()
	for ctx.Err() == nil {
		missing := 0
		for all, err := range agents.Instances(ctx) {
			if err != nil {
				return err
			}
			for _, a := range all {
				if _, ok := answers.Get(a.Addr); !ok {
					missing++
				}
			}
			break
		}
		if missing == 0 {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	for agent, answer := range answers.All() {
		fmt.Println(agent, answer)
	}
	_, err = c.Delete(ctx, "commands/"+id)
	return err
}
