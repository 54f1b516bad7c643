// Program watcher watches with etcd's Go client for the v2 API. Its argument is a client URL.
// compat/habits runs it, and describes its output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	client "go.etcd.io/etcd/client/v2"
)

func main() {
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
	fmt.Println("done")
}

func run(ctx context.Context, url string) error {
	c, err := client.New(client.Config{Endpoints: []string{url}})
	if err != nil {
		return err
	}
	keys := client.NewKeysAPI(c)
	r, err := keys.Set(ctx, "/go", "v", nil)
	if err != nil {
		return err
	}
	w := keys.Watcher("/k", &client.WatcherOptions{AfterIndex: r.Index, Recursive: true})
	fmt.Println("ready")
	for r.Node.Key != "/k/end" {
		r, err = w.Next(ctx)
		if err != nil {
			return err
		}
		fmt.Println(r.Node.Key)
	}
	_, err = keys.Set(ctx, "/go", "w", nil)
	return err
}
