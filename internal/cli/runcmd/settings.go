package runcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

// maxSettings bounds the keys of a prefix, so that a prefix that is too short fails quickly.
const maxSettings = 10_000

// asFolder keeps app from taking the keys of app2.
func asFolder(prefix string) string { return strings.TrimSuffix(prefix, "/") + "/" }

// readLayers reads all prefixes in one transaction, so the program never gets half of a change.
func readLayers(ctx context.Context, kv client.KV, prefixes []string) ([]layer, error) {
	layers := make([]layer, len(prefixes))
	reads := make([]client.Op, len(prefixes))
	for i, prefix := range prefixes {
		layers[i].prefix = asFolder(prefix)
		reads[i] = client.OpGet(layers[i].prefix, client.WithPrefix(),
			client.WithLimit(maxSettings))
	}
	response, err := kv.Do(ctx, client.OpTxn(nil, reads, nil))
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return nil, fmt.Errorf("%w: the user must be allowed to read each of %q", err, prefixes)
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return nil, fmt.Errorf("%w: give --user", err)
	case err != nil:
		return nil, err
	}

	for i, one := range response.Txn().Responses {
		found := one.GetResponseRange()
		if found.More {
			return nil, fmt.Errorf("%q has %d keys, and at most %d can be variables: name a "+
				"longer prefix", layers[i].prefix, found.Count, maxSettings)
		}
		if len(found.Kvs) == 0 { // after a typing mistake, production would get the defaults
			return nil, fmt.Errorf("no key is below %q: `cairn ls` shows the prefixes",
				layers[i].prefix)
		}
		layers[i].keys = found.Kvs
	}
	return layers, nil
}
