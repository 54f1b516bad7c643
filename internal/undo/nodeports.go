package undo

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// reserveNodePorts notes the ports of the planned Services in the bitmap of the API servers, which
// would give them out again until their next repair. That repair frees a port without a Service.
func (r *Review) reserveNodePorts(ctx context.Context) error {
	var ports []string
	for _, v := range r.planned {
		for _, a := range v.Held {
			if a.Pool == kube.NodePortPool {
				ports = append(ports, a.Value)
			}
		}
	}

	key := r.root.Of(kube.NodePortMap)
	for ports != nil {
		live, err := GetOne(ctx, r.client, key)
		if errors.Is(err, rpctypes.ErrPermissionDenied) {
			return nil // the plan has warned that it checks nothing for this user
		} else if live == nil {
			return err
		}

		bitmap := kube.Decode(live.Value)
		before := bitmap.Value()
		for _, port := range ports {
			bitmap, _ = bitmap.WithNodePort(port) // the checks have warned of a failure
		}
		if bytes.Equal(before, bitmap.Value()) {
			return nil
		}

		unchanged := client.Compare(client.ModRevision(key), "=", live.ModRevision)
		resp, err := r.client.Do(ctx, client.OpTxn([]client.Cmp{unchanged},
			[]client.Op{client.OpPut(key, string(bitmap.Value()))}, nil))
		if err != nil {
			return fmt.Errorf("reserve the node ports in %s: %w", key, err)
		} else if resp.Txn().Succeeded {
			return nil
		}
	}
	return nil
}
