// Package lastrun reads and writes the records of package jobrecord.
package lastrun

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

// Last is the last run under a lock.
type Last struct {
	*jobrecord.Record       // nil if there is none
	ReadAt            int64 // revision
	modified          int64
}

// Read returns the last run under a lock. Its result is never empty.
func Read(ctx context.Context, kv client.KV, name string) (Last, error) {
	key := name + jobrecord.Suffix
	resp, err := kv.Get(ctx, key)
	if err != nil {
		return Last{}, explain(err, name)
	}
	last := Last{ReadAt: resp.Header.Revision}
	if len(resp.Kvs) == 0 {
		return last, nil
	}
	last.modified = resp.Kvs[0].ModRevision
	last.Record, err = jobrecord.Parse(key, resp.Kvs[0].Value)
	if err != nil || last.Result != "" {
		return last, err
	}
	// At a later revision, the runner may have stored its result and left.
	holder, err := kv.Get(ctx, last.Holder, client.WithRev(last.ReadAt), client.WithCountOnly())
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return Read(ctx, kv, name)
	case err != nil:
		return Last{}, explain(err, name)
	}
	last.Result = last.ResultIf(holder.Count > 0)
	return last, nil
}

// ErrNoAccess comes with rpctypes.ErrPermissionDenied.
var ErrNoAccess = errors.New("the user needs two permissions")

func explain(err error, name string) error {
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return err
	}
	return fmt.Errorf("%w: %w: the prefix %s and the key %s", err, ErrNoAccess,
		words.Shown(name+"/"), words.Shown(name+jobrecord.Suffix))
}

// Run is a run of this process.
type Run struct {
	kv     client.KV
	name   string
	record jobrecord.Record
}

// Begin stores the record of a run, if owner holds and the last run is still the one that was
// read. Otherwise it returns client.ErrGuard. After an unknown outcome, call it again with the same
// arguments.
func Begin(
	ctx context.Context, kv client.KV, name string, r jobrecord.Record, owner client.Cmp, last Last,
) (*Run, error) {
	run, key := &Run{kv, name, r}, name+jobrecord.Suffix
	value := r.Encode()
	resp, err := kv.Txn(ctx).If(owner, client.Compare(client.ModRevision(key), "=", last.modified)).
		Then(client.OpPut(key, value)).Else(client.OpGet(key)).Commit()
	if err != nil {
		return nil, explain(err, name)
	}
	if !resp.Succeeded {
		stored := resp.Responses[0].GetResponseRange().Kvs
		if len(stored) == 0 || string(stored[0].Value) != value {
			return nil, client.ErrGuard
		}
	}
	return run, nil
}

// End stores the result, unless a later run has begun. It needs no lock, and may be repeated.
func (run *Run) End(ctx context.Context, s jobrecord.Schedule, at time.Time, result string) error {
	key, ended := run.name+jobrecord.Suffix, s.End(run.record, at, result)
	_, err := run.kv.Txn(ctx).If(client.Compare(client.Value(key), "=", run.record.Encode())).
		Then(client.OpPut(key, ended.Encode())).Commit()
	return err
}

// Cancel is End for a command that has not started. It puts back the record that Read has returned
// before Begin, so the period stays free.
func (run *Run) Cancel(ctx context.Context, previous *jobrecord.Record) error {
	key := run.name + jobrecord.Suffix
	restore := client.OpDelete(key)
	if previous != nil {
		stored := *previous
		if stored.Ended.IsZero() {
			stored.Result = "" // Read has filled it in
		}
		restore = client.OpPut(key, stored.Encode())
	}
	_, err := run.kv.Txn(ctx).If(client.Compare(client.Value(key), "=", run.record.Encode())).
		Then(restore).Commit()
	return err
}
