// Package programs has ordinary programs that use etcd's client. The tests also build them
// with cairn's client: they change only the import paths.
//
// Each program writes what it sees to out. It uses the keys below its own prefix.
package programs

import (
	"context"
	"fmt"
	"io"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// All are the programs by their names.
var All = map[string]func(ctx context.Context, endpoint string, out io.Writer) error{
	"barriers":   Barriers,
	"config":     Config,
	"directory":  Directory,
	"elections":  Elections,
	"kubernetes": Kubernetes,
	"locks":      Locks,
	"maintain":   Maintain,
	"mirror":     Mirror,
	"namespace":  Namespace,
	"order":      Order,
	"queues":     Queues,
	"register":   Register,
	"silent":     Silent,
	"transfers":  Transfers,
	"watches":    Watches,
}

func connect(endpoint string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, LogConfig: quiet()})
}

// show writes the keys of a response.
func show(out io.Writer, resp *clientv3.GetResponse) {
	for _, kv := range resp.Kvs {
		fmt.Fprintf(out, "%s = %s (created %d, changed %d, version %d)\n", kv.Key, kv.Value,
			kv.CreateRevision, kv.ModRevision, kv.Version)
	}
	fmt.Fprintf(out, "%d keys, more: %v\n", resp.Count, resp.More)
}
