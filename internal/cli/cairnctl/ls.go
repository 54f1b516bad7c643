package cairnctl

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/wire"
)

const largestListPage = 1000 // keys

// listEntry is one line of `cairn ls`.
type listEntry struct {
	Key    []byte `json:"key"`
	Prefix bool   `json:"prefix,omitempty"` // it stands for the keys that begin with it
}

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "ls [PREFIX]",
		Short: "Lists one level of keys",
		Long: `Lists one level of keys, like a directory. A line that ends with / stands for all
keys that begin with it: the command skips those. "cairn ls app" lists app/ if there
are such keys, and else the names that begin with app. It also works with etcd.`,
		Example: `  cairn ls
  cairn ls config/shop/`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return etcdctl.BadArgs("name at most one prefix")
			}
			return a.shared().WithCluster(cmd, etcdctl.TextOrJSON,
				func(ctx context.Context, c *client.Client) error {
					return a.list(ctx, c, strings.Join(args, ""))
				})
		},
	}
}

func (a *app) list(ctx context.Context, c *client.Client, name string) error {
	prefix, err := prefixToList(ctx, c, name)
	if err != nil {
		return err
	}
	revision, err := command.CheckRead(ctx, c, prefix, 0, client.WithPrefix())
	if err != nil {
		return err
	}

	found := false
	err = eachOfLevel(ctx, c, prefix, revision, func(e listEntry) error {
		found = true
		line := func(t *text) { t.line("%s", words.Shown(string(e.Key))) }
		return a.print(view{simple: line, json: e})
	})
	if err == nil && !found {
		a.note("No key begins with %q. For the keys of the v2 API: cairn ctl2 ls", prefix)
	}
	return err
}

// prefixToList adds the slash that people leave out.
func prefixToList(ctx context.Context, kv client.KV, name string) (string, error) {
	if name == "" || strings.HasSuffix(name, "/") {
		return name, nil
	}
	resp, err := kv.Do(ctx, client.OpGet(name+"/", client.WithPrefix(), client.WithKeysOnly(),
		client.WithLimit(1)))
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserEmpty):
		return name, nil // the next read says what is missing
	case err != nil:
		return "", err
	case len(resp.Get().Kvs) == 0:
		return name, nil
	}
	return name + "/", nil
}

// eachOfLevel reads one key of each deeper prefix, and continues behind that prefix. A page has at
// most one key more than the run of plain keys before it, so few keys are fetched in vain.
func eachOfLevel(
	ctx context.Context, kv client.KV, prefix string, revision int64, each func(listEntry) error,
) error {
	end := client.GetPrefixRangeEnd(prefix)
	from, plainRun := max(prefix, "\x00"), int64(0)
	for more := true; more; {
		resp, err := kv.Do(ctx, client.OpGet(from, client.WithRange(end), client.WithKeysOnly(),
			client.WithRev(revision), client.WithLimit(min(plainRun+1, largestListPage))))
		if errors.Is(err, rpctypes.ErrCompacted) && revision > 0 {
			revision = 0 // the rest of the list has the present keys
			continue
		}
		if err != nil {
			return err
		}

		for _, found := range resp.Get().Kvs {
			key := string(found.Key)
			if key < from {
				continue // its prefix is listed
			}
			entry := listEntry{Key: found.Key}
			from, plainRun = key+"\x00", plainRun+1
			if i := strings.IndexByte(key[len(prefix):], '/'); i >= 0 {
				entry = listEntry{Key: found.Key[:len(prefix)+i+1], Prefix: true}
				from, plainRun = wire.Prefix(string(entry.Key)).Hi, 0
			}
			if err := each(entry); err != nil {
				return err
			}
		}
		more = resp.Get().More && wire.Prefix(prefix).Contains(from)
	}
	return nil
}
