package lastrun

import (
	"context"
	"errors"
	"io"
	"regexp"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/jobrecord"
)

// mostFound bounds a list.
const mostFound = 500

// Found is the last run under one lock.
type Found struct {
	Name string `json:"name"`
	*jobrecord.Record
}

// Find returns the last runs under the locks whose keys begin with a prefix. more says that the
// list is cut.
func Find(ctx context.Context, c *client.Client, prefix string) (_ []Found, more bool, _ error) {
	names, more, err := searchNames(ctx, c, prefix)
	if status.Code(err) == codes.Unimplemented { // an etcd
		names, more, err = scanNames(ctx, c, prefix)
	}
	if err != nil {
		return nil, false, client.ContextError(ctx, err)
	}
	if name, ok := strings.CutSuffix(prefix, "/"); ok { // its record is beside the prefix
		names = append([]string{name}, names...)
	}
	var found []Found
	for _, name := range names {
		switch r, _, err := Read(ctx, c, name); {
		case errors.Is(err, jobrecord.ErrUnreadable), errors.Is(err, rpctypes.ErrPermissionDenied):
			// A key of somebody else.
		case err != nil:
			return nil, false, err
		case r != nil:
			found = append(found, Found{name, r})
		}
	}
	return found, more, nil
}

// searchNames lets the member search among the keys that the user may read.
func searchNames(
	ctx context.Context, c *client.Client, prefix string,
) (names []string, more bool, _ error) {
	keys := client.OpGet(prefix, client.WithPrefix())
	batches, err := inspectpb.NewInspectClient(c.ActiveConnection()).Search(ctx,
		&inspectpb.SearchRequest{Key: keys.KeyBytes(), RangeEnd: keys.RangeBytes(),
			Text: regexp.QuoteMeta(jobrecord.Suffix) + "$", Regexp: true, Limit: mostFound})
	for err == nil {
		var batch *inspectpb.SearchBatch
		batch, err = batches.Recv()
		for _, hit := range batch.GetHits() {
			if name, ok := strings.CutSuffix(string(hit.Row.Key), jobrecord.Suffix); ok {
				names = append(names, name)
			}
		}
		more = more || len(batch.GetNext()) > 0
	}
	if err == io.EOF {
		err = nil
	}
	return names, more, err
}

func scanNames(
	ctx context.Context, c *client.Client, prefix string,
) (names []string, more bool, _ error) {
	for kv, err := range c.Prefix(ctx, prefix, client.WithKeysOnly()) {
		if err != nil {
			return nil, false, err
		}
		if name, ok := strings.CutSuffix(string(kv.Key), jobrecord.Suffix); ok {
			if len(names) == mostFound {
				return names, true, nil
			}
			names = append(names, name)
		}
	}
	return names, false, nil
}
