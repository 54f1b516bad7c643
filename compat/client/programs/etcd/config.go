package programs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.etcd.io/etcd/client/v3/yaml"

	"github.com/cairn-kv/cairn/test/testtime"
)

// quiet returns the configuration of a logger that many programs give to their client.
func quiet() *zap.Config {
	cfg := zap.NewProductionConfig()
	cfg.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	return &cfg
}

// Silent gives its client a logger without output.
func Silent(ctx context.Context, endpoint string, out io.Writer) error {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop(),
		DialTimeout: testtime.Patience})
	if err != nil {
		return err
	}
	defer c.Close()
	c.GetLogger().Info("nobody reads this")
	resp, err := c.Put(ctx, "greeting", "hello")
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "revision", resp.Header.Revision)
	_, err = clientv3.New(clientv3.Config{})
	fmt.Fprintln(out, errors.Is(err, clientv3.ErrNoAvailableEndpoints), err)
	return nil
}

// Config reads a file, and saves a snapshot of the server in it.
func Config(ctx context.Context, endpoint string, out io.Writer) error {
	dir, err := os.MkdirTemp("", "programs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "client.yaml")
	text := fmt.Sprintf("endpoints: [%s]\ndial-timeout: %d\ninsecure-transport: true\n",
		endpoint, testtime.Patience)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	cfg, err := yaml.NewConfig(file)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "timeout", cfg.DialTimeout, "TLS", cfg.TLS != nil)
	version, err := snapshot.SaveWithVersion(ctx, zap.NewNop(), *cfg, filepath.Join(dir, "db"))
	if err != nil {
		return err
	}
	info, err := os.Stat(filepath.Join(dir, "db"))
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "version", version, "whole pages and a sum", info.Size()%512)
	cfg.Endpoints = append(cfg.Endpoints, endpoint)
	_, err = snapshot.SaveWithVersion(ctx, zap.NewNop(), *cfg, filepath.Join(dir, "db"))
	fmt.Fprintln(out, "two endpoints:", err != nil)
	return nil
}
