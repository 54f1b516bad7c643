// Command barrier lets tasks wait for a condition.
//
//	barrier hold       close the barrier
//	barrier wait       work when the barrier is open
//	barrier release    open the barrier
//	barrier gather     work when three processes are ready
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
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
	defer func() { _ = c.Close() }()
	switch flag.Arg(0) {
	case "hold":
		err = hold(c)
	case "wait":
		err = wait(ctx, c)
	case "release":
		err = schema(c).Release()
	case "gather":
		err = gather(ctx, c)
	default:
		err = errors.New("give one of: hold, wait, release, gather")
	}
	if err != nil {
		log.Fatal(err)
	}
}

// docs:begin wait

func schema(c *client.Client) *recipe.Barrier { return recipe.NewBarrier(c, "barriers/schema") }

// hold closes the barrier. It stays closed until some process calls Release.
func hold(c *client.Client) error {
	if err := schema(c).Hold(); !errors.Is(err, recipe.ErrKeyExists) {
		return err
	}
	return nil // it is closed already
}

// wait begins its task when the barrier is open.
func wait(ctx context.Context, c *client.Client) error {
	fmt.Println("waiting for the schema")
	if err := schema(c).WaitContext(ctx); err != nil {
		return err
	}
	fmt.Println("the schema is ready")
	return nil
}

// docs:end
// docs:begin gather

// gather begins its task when three processes are ready, and returns when all have done theirs.
func gather(ctx context.Context, c *client.Client) error {
	s, err := concurrency.NewSession(c, concurrency.WithTTL(10))
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	team := recipe.NewDoubleBarrier(s, "barriers/import", 3)
	if err := team.EnterContext(ctx); err != nil {
		return err
	}
	fmt.Println("all three are ready")
	if err := team.LeaveContext(ctx); err != nil {
		return err
	}
	fmt.Println("all are done")
	return nil
}

// docs:end
