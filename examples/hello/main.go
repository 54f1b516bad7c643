// Command hello writes a key, and reads it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/cairn-kv/cairn/client"
)

func main() {
	endpoint := flag.String("endpoint", "localhost:2379", "`address` of cairn")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	c, err := client.Connect(ctx, *endpoint)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "app/color", "green"); err != nil {
		log.Fatal(err)
	}
	color, err := c.GetValue(ctx, "app/color")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("app/color is", color)
}
