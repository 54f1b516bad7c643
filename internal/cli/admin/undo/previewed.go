package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// This file makes a printed command write only what its preview has shown.

// consent is the flags that a preview adds to the command that it prints.
type consent struct {
	previewed     past.Previewed
	foreignBackup bool
}

func (c *consent) addFlags(f *pflag.FlagSet) {
	f.Var(&c.previewed, past.PreviewedFlag,
		"leave alone what has changed after this `rev:N`; a preview prints it")
	f.BoolVar(&c.foreignBackup, past.ForeignBackupFlag, false,
		"with --backup: write the keys although the file is from another cluster")
}

// isAfterPreview reports whether a change is too late to be the mistake.
func (c consent) isAfterPreview(change past.Change) bool {
	return c.previewed > 0 && change.In.Revision > int64(c.previewed)
}

// flagsToWrite turn a preview into the command that writes its plan. began is a revision from
// before the plan has read the present.
func (u *undo) flagsToWrite(began int64) (flags string) {
	switch {
	case u.revisions == nil || u.previewed > 0:
		flags = cmp.Or(u.previewed, past.Previewed(began)).Flag()
	case u.mayGoOn: // its later requests would join the revisions
		flags = past.Previewed(u.revisions.Last()).Flag()
	}
	if u.Backup.IsForeign() {
		flags += " --" + past.ForeignBackupFlag
	}
	return flags + " --yes"
}

// checkOrigin keeps the keys of another cluster out of one that has ever had keys of its own.
func (u *undo) checkOrigin(began int64, again string) error {
	if !u.Backup.IsForeign() || u.foreignBackup || began <= 1 {
		return nil
	}
	if !u.yes {
		u.Say("The backup is from another cluster, so a write needs --%s.", past.ForeignBackupFlag)
		return nil
	}
	return fmt.Errorf("the backup is from another cluster. Nothing was written. Check --backup "+
		"and --endpoints. To copy these keys anyway: %s", again)
}

// keysOfPreview returns keys as they were at --previewed.
func (u *undo) keysOfPreview(
	ctx context.Context, c *client.Client, selections ...past.Selection,
) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		for _, s := range selections {
			keys := past.OldKeys{Session: u.Session, Selection: s,
				At: archive.At{Revision: int64(u.previewed)}}
			err := bulk.EachKey(keys.Stream(ctx, c), each)
			_, gone := errors.AsType[*archive.GoneError](err)
			if gone || errors.Is(err, rpctypes.ErrCompacted) {
				return fmt.Errorf("compaction has removed %v, so the changes since the preview "+
					"are not known. For a new preview, leave out --%s and --yes", &u.previewed,
					past.PreviewedFlag)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

// openPreview returns nil without --previewed. The caller closes the result.
func (u *undo) openPreview(
	ctx context.Context, c *client.Client, selections ...past.Selection,
) *planner.Preview {
	if u.previewed == 0 {
		return nil
	}
	return planner.NewPreview(int64(u.previewed), u.keysOfPreview(ctx, c, selections...))
}

// findUnfinishedDeletions marks the targets whose objects Kubernetes may have gone on to delete
// after the preview.
func (n *objectUndo) findUnfinishedDeletions(ctx context.Context) error {
	if n.previewed == 0 {
		return nil
	}
	for _, t := range n.targets {
		t.deletedAtPreview = true
		own := past.Selection{Prefix: n.root.Of(t.key), Exact: true}
		err := bulk.EachKey(n.keysOfPreview(ctx, n.client, own), func(kv *client.KeyValue) error {
			mayHideMark := t.key.HoldsObjects() && kube.IsEncrypted(kv.Value) &&
				kv.ModRevision > t.Revision
			t.deletedAtPreview = kube.Decode(kv.Value).Deleting || mayHideMark || t.isRelease
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// changedSincePreview reports whether an object has had a change that is no part of the previewed
// mistake. deleted is true if the object is gone or Terminating.
func (n *objectUndo) changedSincePreview(then, now *client.KeyValue, deleted bool) (bool, error) {
	if n.seen == nil {
		return false, nil
	}
	seen, err := n.seen.Find(then.Key)
	if err != nil || !planner.ChangedSince(seen, now) {
		return false, err
	}
	k := n.root.Parse(string(then.Key))
	isOld := seen.GetCreateRevision() == then.CreateRevision
	return !deleted || !isOld || !n.followsDeletion(k), nil
}

// followsDeletion reports whether an object goes with a target that the preview has seen deleted.
func (n *objectUndo) followsDeletion(k kube.Key) bool {
	if t := n.targetOf(k); t.key == k || (t.key.IsNamespace() && k.In(t.key.Name)) {
		return t.deletedAtPreview
	}
	for _, t := range n.targets {
		if t.deletedAtPreview && !n.objects.Above[k] {
			return true
		}
	}
	return false
}
