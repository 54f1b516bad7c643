package listcmd

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	largestListPage = 1000 // keys
	// keysPerLine is how many keys a page may fetch for each line that the page before it has
	// given. They cost about as much as a further request.
	keysPerLine = 32
	// widestListRange is the number of keys from which a request gets a shorter range. An etcd
	// counts all keys of a range, whatever the limit is.
	widestListRange = 4 * largestListPage
)

// listEntry is one line of `cairn ls`.
type listEntry struct {
	Key    []byte `json:"key"`
	Prefix bool   `json:"prefix,omitempty"` // it stands for the keys that begin with it
}

func listCommand(a *frame.Session) *cobra.Command {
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
				return frame.BadArgs("name at most one prefix")
			}
			return a.WithCluster(cmd, frame.TextOrJSON,
				func(ctx context.Context, c *client.Client) error {
					return list(ctx, a, c, strings.Join(args, ""))
				})
		},
	}
}

func list(ctx context.Context, a *frame.Session, c *client.Client, name string) error {
	prefix, err := prefixToList(ctx, c, name)
	if err != nil {
		return err
	}
	revision, err := frame.CheckRead(ctx, c, prefix, 0, client.WithPrefix())
	if err != nil {
		return err
	}

	found := false
	err = eachOfLevel(ctx, c, prefix, revision, func(e listEntry) error {
		found = true
		line := func(t *frame.Text) { t.Line("%s", words.Shown(string(e.Key))) }
		return a.Print(frame.View{Simple: line, JSON: e})
	})
	if err == nil && !found {
		a.Note("No key begins with %q.", prefix)
		a.NoteV2(ctx, c, prefix)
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

// eachOfLevel continues behind each deeper prefix, so it fetches few of the keys below a large one.
func eachOfLevel(
	ctx context.Context, kv client.KV, prefix string, revision int64, each func(listEntry) error,
) error {
	w := &levelWalk{prefix: prefix, scope: prefix, from: max(prefix, "\x00"), limit: 1}
	for more := true; more; {
		resp, err := kv.Do(ctx, client.OpGet(w.from, client.WithKeysOnly(),
			client.WithRange(client.GetPrefixRangeEnd(w.scope)), client.WithRev(revision),
			client.WithLimit(w.limit)))
		if errors.Is(err, rpctypes.ErrCompacted) && revision > 0 {
			revision = 0 // the rest of the list has the present keys
			continue
		}
		if err != nil {
			return err
		}
		entries := w.take(resp.Get().Kvs)
		for _, entry := range entries {
			if err := each(entry); err != nil {
				return err
			}
		}
		more = w.advance(resp.Get(), entries)
	}
	return nil
}

// levelWalk chooses the requests of a list.
type levelWalk struct {
	prefix string
	// scope is the prefix, or a longer one. The next request has only keys that begin with it.
	scope    string
	from     string
	limit    int64
	lines    int64
	plainRun int64 // lines since the last deeper prefix
}

// take returns the new lines of a page.
func (w *levelWalk) take(kvs []*client.KeyValue) (entries []listEntry) {
	for _, found := range kvs {
		key := string(found.Key)
		if key < w.from {
			continue // its prefix is listed
		}
		entry := listEntry{Key: found.Key}
		w.from, w.plainRun = key+"\x00", w.plainRun+1
		if i := strings.IndexByte(key[len(w.prefix):], '/'); i >= 0 {
			entry = listEntry{Key: found.Key[:len(w.prefix)+i+1], Prefix: true}
			w.from, w.plainRun = wire.Prefix(string(entry.Key)).Hi, 0
		}
		entries = append(entries, entry)
	}
	return entries
}

// advance prepares the next request, if there is one.
func (w *levelWalk) advance(page *client.GetResponse, entries []listEntry) (more bool) {
	if n := int64(len(entries)); n > 0 {
		w.lines += n
		ahead := min(w.lines/4, keysPerLine*n) // a short list fetches no key in vain
		w.limit = min(max(w.plainRun, ahead)+1, largestListPage)
	}
	switch {
	case !page.More:
		w.from = max(w.from, wire.Prefix(w.scope).Hi)
		if wire.Prefix(w.scope).Contains(w.from) {
			return false // no key can follow the scope
		}
	case page.Count > widestListRange:
		last := entries[len(entries)-1].Key
		w.scope = string(last[:min(len(w.scope)+1, len(last))])
	}
	for !wire.Prefix(w.scope).Contains(w.from) {
		if w.scope == w.prefix {
			return false
		}
		w.scope = w.scope[:len(w.scope)-1]
	}
	return true
}
