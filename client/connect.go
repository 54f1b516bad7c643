package client

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// KeyValue is a key with its value, its revisions and its lease.
type KeyValue = mvccpb.KeyValue

// defaultEndpoint is where a server on this machine listens.
const defaultEndpoint = "localhost:2379"

// Connect makes a client and waits until a member answers that knows the leader. Without endpoints
// it tries localhost:2379. Use ConnectFromEnv or New for TLS and a user.
func Connect(ctx context.Context, endpoints ...string) (*Client, error) {
	if len(endpoints) == 0 {
		endpoints = []string{defaultEndpoint}
	}
	return connect(ctx, Config{Endpoints: endpoints})
}

func connect(ctx context.Context, cfg Config) (*Client, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	// An error of the server is an answer, too: it may want to know the user.
	if _, err := c.Get(ctx, healthKey); !answered(err) {
		err = c.explain(err, "connect")
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// GetValue reads the value of one key. If there is no such key, the error is ErrNotFound.
func (c *Client) GetValue(ctx context.Context, key string) (string, error) {
	resp, err := c.KV.Get(ctx, key)
	if err == nil && len(resp.Kvs) == 0 {
		err = ErrNotFound
	}
	if err != nil {
		return "", c.explain(err, fmt.Sprintf("get %q", key))
	}
	return string(resp.Kvs[0].Value), nil
}

// explain adds to an error what was done. If the time was over, it also adds why the client had no
// connection. The methods of etcd's client do not do that, because programs compare their errors.
func (c *Client) explain(err error, what string) error {
	if err == nil {
		return nil
	}
	reason := c.TransportError()
	if reason == "" || !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%s: %w (%s)", what, err, reason)
}
