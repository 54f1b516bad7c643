package lastrun

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

// SweepOneIn says after how many new records a runner should call Sweep. A sweep can delete many
// more than that, so a name for each order or customer does not fill the cluster.
const SweepOneIn = 100

// Sweep deletes records of retired jobs in the top folder of a job, as far as the user may. It
// looks at the first ones, which are the oldest if names are counted, and at those behind the job,
// which are different ones each time if names are random.
func Sweep(ctx context.Context, c *client.Client, name string, now time.Time) error {
	folder := client.OpGet(name[:strings.IndexByte(name, '/')+1], client.WithPrefix())
	for _, from := range [][]byte{folder.KeyBytes(), []byte(name)} {
		names, _, err := findNames(ctx, c, from, folder.RangeBytes(), maxHits)
		if err != nil {
			return err
		}
		for batch := range slices.Chunk(names, batchKeys) {
			if err := deleteRetired(ctx, c, batch, now); err != nil {
				return err
			}
		}
	}
	return nil
}

func deleteRetired(ctx context.Context, kv client.KV, names []string, now time.Time) error {
	var gets []client.Op
	for _, name := range names {
		gets = append(gets, client.OpGet(name+jobrecord.Suffix))
	}
	records, _, err := getAll(ctx, kv, gets)
	var deletions []client.Op
	for _, k := range records {
		r, err := jobrecord.Parse(string(k.Key), k.Value)
		if err != nil || !r.IsRetired(now) {
			continue
		}
		guards := []client.Cmp{client.Compare(client.ModRevision(string(k.Key)), "=",
			k.ModRevision)}
		if r.Result == "" { // it may still run
			guards = append(guards, client.Compare(client.Version(r.Holder), "=", 0))
		}
		deletions = append(deletions,
			client.OpTxn(guards, []client.Op{client.OpDelete(string(k.Key))}, nil))
	}
	if len(deletions) > 0 {
		_, err = kv.Txn(ctx).Then(deletions...).Commit()
	}

	isDenied := errors.Is(err, rpctypes.ErrPermissionDenied)
	switch half := len(names) / 2; {
	case half > 0 && (isDenied || errors.Is(err, rpctypes.ErrTooManyOps)):
		return errors.Join(deleteRetired(ctx, kv, names[:half], now),
			deleteRetired(ctx, kv, names[half:], now))
	case isDenied: // a job of somebody else
		return nil
	}
	return err
}
