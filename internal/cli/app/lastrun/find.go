package lastrun

import (
	"cmp"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

const (
	// mostFound bounds a list.
	mostFound = 10_000
	// maxHits is the most that one search gives.
	maxHits = 1000
	// batchKeys is how many keys one transaction reads. A server allows 128 by default.
	batchKeys = 100
)

// Find returns the jobs whose locks have keys with a prefix. more says that the list is cut.
func Find(
	ctx context.Context, c *client.Client, prefix string, now time.Time,
) (jobs []overview.Job, more bool, _ error) {
	keys := client.OpGet(prefix, client.WithPrefix())
	names, more, err := findNames(ctx, c, keys.KeyBytes(), keys.RangeBytes(), mostFound)
	if err != nil {
		return nil, false, err
	}
	batches := slices.Collect(slices.Chunk(names, batchKeys))
	if name, ok := strings.CutSuffix(prefix, "/"); ok { // its record is beside the prefix
		batches = append(batches, []string{name})
	}

	view := overview.New()
	for _, batch := range batches {
		if err := readJobs(ctx, c, batch, view); err != nil {
			return nil, false, err
		}
	}
	return view.At(now).Jobs, more, nil
}

// readJobs gives the view the records of some jobs, and the holders of those that have no result.
func readJobs(ctx context.Context, kv client.KV, names []string, view *overview.View) error {
	keys, err := readKeysOfJobs(ctx, kv, names)
	isDenied := errors.Is(err, rpctypes.ErrPermissionDenied)
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return readJobs(ctx, kv, names, view)
	case len(names) > 1 && (isDenied || errors.Is(err, rpctypes.ErrTooManyOps)):
		half := len(names) / 2
		return cmp.Or(readJobs(ctx, kv, names[:half], view), readJobs(ctx, kv, names[half:], view))
	case isDenied: // a job of somebody else
		return nil
	}
	for _, k := range keys {
		view.Put(overview.KeyOf(k))
	}
	return err
}

func readKeysOfJobs(ctx context.Context, kv client.KV, names []string) ([]*client.KeyValue, error) {
	var gets []client.Op
	for _, name := range names {
		gets = append(gets, client.OpGet(name+jobrecord.Suffix))
	}
	records, rev, err := getAll(ctx, kv, gets)
	if err != nil {
		return nil, err
	}

	gets = nil
	for _, k := range records {
		// At a later revision, the runner may have stored its result and left.
		if r, err := jobrecord.Parse(string(k.Key), k.Value); err == nil && r.Result == "" {
			gets = append(gets, client.OpGet(r.Holder, client.WithRev(rev)))
		}
	}
	if len(gets) == 0 {
		return records, nil
	}
	holders, _, err := getAll(ctx, kv, gets)
	if err != nil {
		return nil, err
	}
	return append(records, holders...), nil
}

func getAll(
	ctx context.Context, kv client.KV, gets []client.Op,
) (found []*client.KeyValue, rev int64, _ error) {
	resp, err := kv.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, 0, err
	}
	for _, r := range resp.Responses {
		found = append(found, r.GetResponseRange().GetKvs()...)
	}
	return found, resp.Header.GetRevision(), nil
}

// findNames returns about so many names of jobs whose records are in a range.
func findNames(
	ctx context.Context, c *client.Client, from, to []byte, most int,
) (names []string, more bool, _ error) {
	names, more, err := searchNames(ctx, c, from, to, most)
	if status.Code(err) == codes.Unimplemented { // an etcd
		names, more, err = scanNames(ctx, c, from, to, most)
	}
	return names, more, client.ContextError(ctx, err)
}

// searchNames lets the member search among the keys that the user may read.
func searchNames(
	ctx context.Context, c *client.Client, from, to []byte, most int,
) (names []string, more bool, _ error) {
	for len(from) > 0 && len(names) < most {
		batches, err := inspectpb.NewInspectClient(c.ActiveConnection()).Search(ctx,
			&inspectpb.SearchRequest{Key: from, RangeEnd: to,
				Text: regexp.QuoteMeta(jobrecord.Suffix) + "$", Regexp: true, Limit: maxHits})
		from = nil
		for err == nil {
			var batch *inspectpb.SearchBatch
			batch, err = batches.Recv()
			for _, hit := range batch.GetHits() {
				if name, ok := strings.CutSuffix(string(hit.Row.Key), jobrecord.Suffix); ok {
					names = append(names, name)
				}
			}
			if next := batch.GetNext(); len(next) > 0 {
				from = next
			}
		}
		if !errors.Is(err, io.EOF) {
			return nil, false, err
		}
	}
	return names, len(from) > 0, nil
}

func scanNames(
	ctx context.Context, c *client.Client, from, to []byte, most int,
) (names []string, more bool, _ error) {
	for kv, err := range c.Range(ctx, string(from), string(to), client.WithKeysOnly()) {
		if err != nil {
			return nil, false, err
		}
		if name, ok := strings.CutSuffix(string(kv.Key), jobrecord.Suffix); ok {
			if len(names) == most {
				return names, true, nil
			}
			names = append(names, name)
		}
	}
	return names, false, nil
}
