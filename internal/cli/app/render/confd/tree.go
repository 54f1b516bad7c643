package confd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

// tree has what one of the keys of a resource stands for.
type tree struct {
	kvs        []*client.KeyValue
	rootDenied bool
	isBare     bool // the keys have no slash at their start
}

// keyOf returns a key with the slash that confd expects.
func (t tree) keyOf(kv *client.KeyValue) string {
	if t.isBare {
		return "/" + string(kv.Key)
	}
	return string(kv.Key)
}

// readTree reads a root, which begins with a slash. mayBeBare says that its file has none there.
// confd then adds the slash, and its users count on that, so keys with the slash come first.
func readTree(ctx context.Context, source Source, root string, mayBeBare bool) (tree, error) {
	isDenied := func(err error) bool { return errors.Is(err, rpctypes.ErrPermissionDenied) }
	kvs, rootDenied, err := source.Tree(ctx, root)
	slashed := tree{kvs: kvs, rootDenied: rootDenied}
	if !mayBeBare || len(kvs) > 0 || (err != nil && !isDenied(err)) {
		return slashed, err
	}
	kvs, rootDenied, bareErr := source.Tree(ctx, root[1:])
	switch {
	case isDenied(bareErr) && err != nil:
		return tree{}, fmt.Errorf("%w, or %q", bareErr, root+"/")
	case isDenied(bareErr): // this user's keys have the slash
		return slashed, nil
	case bareErr == nil && err == nil && len(kvs) == 0: // neither has keys
		return slashed, nil
	}
	return tree{kvs: kvs, rootDenied: rootDenied, isBare: true}, bareErr
}
