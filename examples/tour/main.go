// Command tour uses the parts of the Go client, one after the other.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	v2 "github.com/cairn-kv/cairn/client/v2"
)

func main() {
	endpoint := flag.String("endpoint", "localhost:2379", "`address` of cairn")
	flag.Parse()
	ctx := context.Background()
	c, err := client.Connect(ctx, *endpoint)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	for _, part := range []func(context.Context, *client.Client) error{
		save, read, list, routes, follow, cache, report,
	} {
		if err := part(ctx, c); err != nil {
			log.Fatal(err)
		}
	}
	if err := old(ctx, "http://"+*endpoint); err != nil {
		log.Fatal(err)
	}
}

// read gives up after 2 s, also while no server can be reached.
func read(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	price, err := c.GetValue(ctx, "prices/tea")
	if errors.Is(err, client.ErrNotFound) {
		price, err = "unknown", nil
	}
	if err != nil {
		return err
	}
	fmt.Println("the price of tea is", price)
	return nil
}

// docs:begin save

func save(ctx context.Context, c *client.Client) error {
	_, err := c.Put(ctx, "prices/tea", "3")
	switch {
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("tell the operator that the database is full: %w", err)
	case client.OutcomeUnknown(err):
		return fmt.Errorf("read the key before you write it again: %w", err)
	}
	return err
}

// docs:end

// list reads page by page. So it needs little memory, however many keys there are.
func list(ctx context.Context, c *client.Client) error {
	for kv, err := range c.Prefix(ctx, "prices/") {
		if err != nil {
			return err
		}
		fmt.Printf("%s = %s\n", kv.Key, kv.Value)
	}
	return nil
}

// docs:begin routes

// Route is stored as JSON.
type Route struct {
	To     string `json:"to"`
	Weight int    `json:"weight"`
}

func routes(ctx context.Context, c *client.Client) error {
	routes := client.Table[Route]{Client: c, Prefix: "routes/"}
	if err := routes.Put(ctx, "shop", Route{To: "10.0.0.7", Weight: 1}); err != nil {
		return err
	}
	return routes.Update(ctx, "shop", func(old Route, found bool) (Route, error) {
		old.Weight++ // runs again if another process was faster
		return old, nil
	})
}

// docs:end

// follow prints every route, now and after each change. It goes on after a lost connection.
func follow(ctx context.Context, c *client.Client) error {
	routes := client.Table[Route]{Client: c, Prefix: "routes/"}
	for change, err := range routes.Follow(ctx) {
		switch {
		case err != nil:
			return err
		case change.Synced:
			fmt.Println("all routes are known")
			return nil // leave this out to wait for changes
		case change.Deleted:
			fmt.Println(change.Key, "has no route")
		default:
			fmt.Println(change.Key, "is at", change.Value.To)
		}
	}
	return nil
}

// docs:begin cache

// cache keeps a copy in memory. Get then needs no request.
func cache(ctx context.Context, c *client.Client) error {
	routes, err := client.Table[Route]{Client: c, Prefix: "routes/"}.Cache(ctx)
	if err != nil {
		return err
	}
	defer routes.Close()
	shop, found := routes.Get("shop")
	fmt.Println(shop.To, shop.Weight, found)
	return nil
}

// docs:end

// report waits for its turn. The server refuses the write if another process has the lock now.
func report(ctx context.Context, c *client.Client) error {
	l := lock.Lock{Client: c, Name: "locks/report", TTL: 10 * time.Second}
	return l.Do(ctx, func(ctx context.Context, held *lock.Held) error {
		_, err := held.Guarded().Put(ctx, "report", "done")
		return err
	})
}

func old(ctx context.Context, url string) error {
	c, err := v2.New(v2.Config{Endpoints: []string{url}})
	if err != nil {
		return err
	}
	keys := v2.NewKeysAPI(c)
	if _, err := keys.Set(ctx, "/app/color", "blue", nil); err != nil {
		return err
	}
	color, err := keys.Get(ctx, "/app/color", nil)
	if err != nil {
		return err
	}
	fmt.Println("/app/color is", color.Node.Value)
	return nil
}
