// Command queue adds tasks to a queue, or works on them.
//
//	queue "mail to anna"    add a task
//	queue                   work until Ctrl-C
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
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
	mails := queue.Queue{Client: c, Name: "queues/mails", TTL: 10 * time.Second}
	if flag.NArg() > 0 {
		err = mails.Add(ctx, flag.Arg(0))
	} else {
		err = work(ctx, mails)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// send stands for the real work.
func send(mail string) error {
	time.Sleep(time.Second)
	if mail == "crash" {
		panic("a bug that only this task meets")
	}
	if strings.HasSuffix(mail, "nobody") {
		return errors.New("no such address")
	}
	return nil
}

// docs:begin work

// work takes the oldest task, does it, and stores its result. If the process dies in the middle,
// another one gets the task.
func work(ctx context.Context, mails queue.Queue) error {
	for task, err := range mails.Tasks(ctx) {
		if err != nil {
			return err
		}
		outcome, err := handle(ctx, task)
		if errors.Is(err, queue.ErrTaken) {
			continue // this process was slow, and has lost the task
		}
		if err != nil {
			return err
		}
		fmt.Println(outcome, task.Value)
	}
	return nil
}

func handle(ctx context.Context, task *queue.Task) (outcome string, _ error) {
	// This check comes before the work, because the task may have killed its earlier workers.
	if task.Attempts > 3 {
		return "given up:", task.SetAside(ctx) // until "cairn queue retry"
	}
	fmt.Println("working on", task.Value)
	if err := send(task.Value); err != nil {
		return "released:", task.Release(ctx) // after a pause, any worker gets it again
	}
	// The task ends and its result appears in one step, so there is one result.
	return "done:", task.Done(ctx, client.OpPut("sent/"+task.ID, task.Value))
}

// docs:end
