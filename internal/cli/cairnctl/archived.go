package cairnctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/cli/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// archivedKeys returns the keys that the prefix had, from the archive.
func (u *undo) archivedKeys(ctx context.Context) keyStream {
	return func(yield func(*client.KeyValue, error) bool) {
		r, err := u.openReader(ctx)
		if err != nil {
			yield(nil, withoutArchive(err))
			return
		}
		defer func() { _ = r.Close() }()
		keys := r.View().KV
		keys.Each(keysOf(client.OpGet(u.prefix, client.WithPrefix())), func(e mvcc.Entry) bool {
			kv, err := keys.Load(e)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(nil, err)
				return false
			}
			return yield(keyValueOf(kv), nil)
		})
	}
}

func (u *undo) openReader(ctx context.Context) (*archive.Reader, error) {
	a, err := u.archive.Open()
	if err != nil {
		return nil, err
	}
	t, err := a.Find(ctx, u.at)
	if err == nil && a.Only == "" {
		err = u.checkCluster(ctx, a, t)
	}
	if err != nil {
		return nil, err
	}
	options, endProgress := archivecmd.ReaderOptions(u.Stderr)
	r, err := a.Open(ctx, t, u.at, options)
	if endProgress(); err == nil {
		u.note("From %s: %v", a.URLOf(t.Name), r.Moment())
	}
	return r, err
}

// fromArchive prints the history in all timelines, so that it reaches beyond a restore or a gap.
func (h *history) fromArchive(ctx context.Context) error {
	a, err := h.archive.Open()
	if err != nil {
		return withoutArchive(err)
	}
	all, err := a.Choices(ctx)
	if err != nil {
		return withoutArchive(err)
	}
	var failed error
	for _, t := range all {
		switch {
		case len(t.Faults) == 0 && h.before(t.To):
		case t.Restorable():
			failed = errors.Join(failed, h.replay(ctx, a, t, len(all) > 1))
		case len(t.Faults) > 0:
			failed = errors.Join(failed, t.Faults[0])
		default:
			h.note("%s has no base yet, so its changes are missing.", a.URLOf(t.Name))
		}
	}
	if file, ok := errors.AsType[*os.PathError](failed); ok && file.Err == syscall.EPIPE {
		return etcdctl.ErrReported // nobody reads the output any more
	}
	if failed != nil {
		return withoutArchive(errors.Join(h.flush(), failed)) // what was read is still true
	}
	return h.finish()
}

// before reports whether --since leaves out all changes up to a moment.
func (h *history) before(m archive.Moment) bool {
	return m.Revision <= h.since.Revision || !m.Time.After(h.since.Time)
}

func (h *history) replay(
	ctx context.Context, a *archive.Archive, t *archive.Timeline, named bool,
) error {
	if from := t.From(); !h.before(from) && from.Revision > 1 {
		h.note("%s begins at %v.", a.URLOf(t.Name), from)
	}
	options, endProgress := archivecmd.ReaderOptions(h.Stderr)
	defer endProgress()
	if h.limit == 0 && terminal.Is(h.Stdout) {
		options.Progress = nil // it would overwrite the lines
	}
	r, err := a.Open(ctx, t, h.since, options)
	if err != nil {
		return err
	}
	keys := keysOf(client.OpGet(h.key, h.options...))
	err = r.Advance(ctx, archive.At{}, func(w archive.Write) error {
		in := revision{Revision: w.Revision, Time: w.Time, User: w.User}
		if named {
			in.Timeline = t.Name
		}
		for c := range w.Changes {
			if !keys.Contains(c.KV.Key()) {
				continue
			}
			if err := h.add(in, keyValueOf(c.KV), c.Deleted()); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, r.Close())
}

// checkCluster refuses the archive of another cluster, which a forgotten variable may name.
func (u *undo) checkCluster(ctx context.Context, a *archive.Archive, t *archive.Timeline) error {
	resp, err := u.plan.client.Do(ctx, client.OpGet(u.prefix+"\x00", client.WithCountOnly()))
	if err != nil {
		return err
	}
	id := cluster.ID(resp.Get().Header.GetClusterId())
	if known, err := a.Knows(ctx, id); err != nil || known {
		return err
	}
	return fmt.Errorf("the cluster %v has never written to this archive: check --endpoints. "+
		"To take the keys of another cluster, add --archive %s", id, a.URLOf(t.Name))
}

func keyValueOf(kv wire.KV) *client.KeyValue {
	f := kv.Fields()
	return &client.KeyValue{Key: []byte(f.Key), Value: []byte(f.Value), Lease: f.LeaseID,
		CreateRevision: f.CreateRevision, ModRevision: f.ModRevision, Version: f.Version}
}

// withoutArchive names the way out for a user whose archive comes from a variable.
func withoutArchive(err error) error {
	return fmt.Errorf("%w\nTo use the cluster's own history, add --archive=\"\"", err)
}
