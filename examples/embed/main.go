// Command embed runs a member in its own process until Ctrl-C.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/url"
	"os"
	"os/signal"

	"github.com/cairn-kv/cairn"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	err := serve(ctx, "embed.etcd", func(endpoint string) { fmt.Println("serving on", endpoint) })
	if err != nil {
		log.Fatal(err)
	}
}

// serve runs a member until ctx ends, or until the member stops by itself.
func serve(ctx context.Context, dir string, ready func(endpoint string)) error {
	anyPort := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg := cairn.DefaultConfig()
	cfg.DataDir = dir
	cfg.ListenClientURLs, cfg.ListenPeerURLs = anyPort, anyPort
	cfg.MemoryLimit = 512 << 20
	cfg.Logger = slog.Default()

	member, err := cairn.Start(ctx, cfg)
	if err != nil {
		return err
	}
	ready(member.URL())
	select {
	case <-ctx.Done():
	case <-member.Done():
		err = member.Err()
	}
	return errors.Join(err, member.Stop())
}
