// Command shop connects to a secure cluster, and uses a transaction, a lock and a watch.
//
//	shop FOLDER ENDPOINTS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: shop FOLDER ENDPOINTS")
	}
	if err := run(os.Args[1], strings.Split(os.Args[2], ",")); err != nil {
		log.Fatal(err)
	}
}

func connect(folder string, endpoints []string) (*client.Client, error) {
	config, err := client.NewClientConfig(&client.ConfigSpec{
		Endpoints: endpoints,
		Secure: &client.SecureConfig{
			Cacert: filepath.Join(folder, "ca.crt"),
			Cert:   filepath.Join(folder, "client.crt"),
			Key:    filepath.Join(folder, "client.key"),
		},
		// Without a password, the certificate names the user.
		Auth: &client.AuthConfig{
			Username: os.Getenv("SHOP_USER"),
			Password: os.Getenv("SHOP_PASSWORD"),
		},
	}, nil)
	if err != nil {
		return nil, err
	}
	return client.New(*config)
}

func run(folder string, endpoints []string) error {
	c, err := connect(folder, endpoints)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// A transaction: write the key only if it does not exist.
	txn, err := c.Txn(ctx).
		If(client.Compare(client.CreateRevision("app/stock"), "=", 0)).
		Then(client.OpPut("app/stock", "10")).
		Commit()
	if err != nil {
		return err
	}
	fmt.Println("created:", txn.Succeeded)

	// A watch: it gets every change after the transaction.
	changes := c.Watch(ctx, "app/report", client.WithRev(txn.Header.Revision+1))

	// A lock: Do waits for it, renews its lease, and releases it.
	report := lock.Lock{Client: c, Name: "app/locks/report", TTL: 30 * time.Second}
	err = report.Do(ctx, func(ctx context.Context, held *lock.Held) error {
		// The server refuses this write if the program has lost the lock.
		_, err := held.Guarded().Put(ctx, "app/report", "done")
		return err
	})
	if err != nil {
		return err
	}

	for response := range changes {
		if err := response.Err(); err != nil {
			return err
		}
		if len(response.Events) > 0 {
			kv := response.Events[0].Kv
			fmt.Printf("%s is now %s\n", kv.Key, kv.Value)
			return nil
		}
	}
	return ctx.Err()
}
