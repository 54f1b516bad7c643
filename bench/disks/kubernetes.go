package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/testtime"
)

const configMaps = "/api/v1/namespaces/default/configmaps"

// openAPI starts an API server, and creates a ConfigMap for each key.
func (c *cluster) openAPI(ctx context.Context) (err error) {
	c.api, err = apiserver.New(c.dir, strings.Join(c.urls(), ","),
		"--etcd-compaction-interval", (*cycle / 2).String())
	if err != nil {
		return err
	}
	if err := c.api.Start(ctx); err != nil {
		return err
	}
	if err := c.api.CreateLeases(ctx); err != nil {
		return err
	}
	var creators errgroup.Group
	creators.SetLimit(16)
	for n := range c.keys {
		creators.Go(func() error {
			_, err := c.api.Call(ctx, http.MethodPost, configMaps, c.configMap(n))
			return err
		})
	}
	return creators.Wait()
}

func (c *cluster) configMap(n int) string {
	return fmt.Sprintf(`{"metadata": {"name": "map-%d"}, "binaryData": {"value": "%s"}}`, n,
		base64.StdEncoding.EncodeToString(newValue(c.valueSize)))
}

// loadAPI renews leases, changes ConfigMaps, and makes consistent lists of an empty resource.
func (c *cluster) loadAPI(ctx context.Context) (report.Sample, error) {
	first, err := revision(ctx, c.client)
	if err != nil {
		return nil, err
	}
	var renewals atomic.Int64
	renew := func(ctx context.Context) error { return c.api.RenewLease(ctx, int(renewals.Add(1))) }
	change := func(ctx context.Context) error {
		n := rand.IntN(c.keys)
		path := fmt.Sprint(configMaps, "/map-", n)
		_, err := c.api.Call(ctx, http.MethodPut, path, c.configMap(n))
		return err
	}
	listPods := func(ctx context.Context) error {
		_, err := c.api.Call(ctx, http.MethodGet, "/api/v1/pods", "")
		return err
	}
	sample, err := c.runLoadFor(ctx, 2**cycle, stream{call: renew, rate: 50},
		stream{call: change, rate: 25}, stream{call: listPods, rate: 10, reads: true})
	if err != nil {
		return nil, err
	}
	_, err = revision(ctx, c.client, clientv3.WithRev(first))
	if !errors.Is(err, rpctypes.ErrCompacted) {
		return sample, errors.Join(errors.New("no compaction is confirmed during the load"), err)
	}
	return sample, nil
}

// restartAPI starts the API server again, and lists all ConfigMaps.
func (c *cluster) restartAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testtime.Patience)
	defer cancel()
	if err := c.api.Start(ctx); err != nil {
		return err
	}
	var body []byte
	err := poll(ctx, func() (err error) { // it refuses lists until its cache is filled
		body, err = c.api.Call(ctx, http.MethodGet, configMaps, "")
		return err
	})
	if err != nil {
		return err
	}
	var listed struct{ Items []struct{} }
	err = json.Unmarshal(body, &listed)
	if err == nil && len(listed.Items) != c.keys {
		err = fmt.Errorf("the API server lists %d of %d objects", len(listed.Items), c.keys)
	}
	return err
}
