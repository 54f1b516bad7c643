package measure

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/bench/rival"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/compat/process"
)

// cairnAsRival prepares a cluster of cairn with default flags.
func (r *Run) cairnAsRival(_ context.Context, dir string) (c rival.Cluster, err error) {
	members, err := process.NewCluster(r.Cairn, dir, rival.Size)
	for _, m := range members {
		c.Members = append(c.Members, cairnMember{m})
	}
	return c, err
}

type cairnMember struct{ *process.Server }

func (m cairnMember) Leads(ctx context.Context) bool { return leads(ctx, m.Server) }

func (m cairnMember) Connect(ctx context.Context) (rival.Client, error) {
	c, err := client.New(client.Config{Endpoints: []string{m.Addr}})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() })
	return cairnClient{c}, nil
}

type cairnClient struct{ c *client.Client }

func (c cairnClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.c.Put(ctx, key, string(value))
	return err
}

func (c cairnClient) Get(ctx context.Context, key string) ([]byte, error) {
	r, err := c.c.Get(ctx, key)
	if err != nil || len(r.Kvs) == 0 {
		return nil, err
	}
	return r.Kvs[0].Value, nil
}

func (c cairnClient) Watch(ctx context.Context, key string, seen func([]byte)) error {
	now, err := c.c.Get(ctx, key)
	if err != nil {
		return err
	}
	if len(now.Kvs) == 0 {
		return fmt.Errorf("measure: there is no key %q", key)
	}
	for r := range c.c.Watch(ctx, key, client.WithRev(now.Kvs[0].ModRevision)) {
		if err := r.Err(); err != nil {
			return err
		}
		for _, e := range r.Events {
			seen(e.Kv.Value)
		}
	}
	return cmp.Or(ctx.Err(), io.ErrUnexpectedEOF)
}
