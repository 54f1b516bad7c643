package undo

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// wanted returns the keys that must exist after the undo. A plain undo respects a deletion that has
// come before its write. A namespace must be whole.
func (u *undo) wanted() bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		return bulk.JoinKeys(u.expected.Keys(), u.refused.Keys(),
			func(kv, lost *client.KeyValue) error {
				if kv == nil || lost != nil && !u.byKind() {
					return nil
				}
				return each(kv)
			})
	})
}

// check reads the restored keys again. Other programs may have reacted to them.
func (u *undo) check(
	ctx context.Context, done bulk.Outcome, present bulk.KeyStream, noun string,
) error {
	clear(u.alive)
	var missing int64
	err := bulk.JoinKeys(u.wanted(), present, func(want, now *client.KeyValue) error {
		if want == nil || now != nil && !kube.Decode(now.Value).Deleting ||
			want.Lease != 0 && done.Denied > 0 {
			return nil
		}
		alive, err := u.leaseAlive(ctx, want.Lease)
		if alive {
			missing++
			u.Note("missing: %s", layout.Shown(string(want.Key)))
		}
		return err
	})
	unsure, readErr := u.unsureResets(present)
	wrote := "wrote " + layout.Counted(done.Written, noun)
	switch err = cmp.Or(err, readErr); {
	case err != nil:
		return fmt.Errorf("%s, but could not check the result: %w", wrote, err)
	case unsure != "":
		return fmt.Errorf("%s, but some encrypted ones have changed meanwhile, and may still be "+
			"Terminating. To reset them: %s --changed%s", wrote, u.plan.Again, unsure)
	case missing > 0:
		return fmt.Errorf("%s, but another program has deleted %s again. If it should not have, "+
			"stop it, and repeat the undo: %s", wrote, layout.Counted(missing, noun), u.plan.Again)
	}
	return nil
}

// unsureResets returns flags that select the objects which the undo could not write, and whose
// deletionTimestamp it cannot see.
func (u *undo) unsureResets(present bulk.KeyStream) (flags string, err error) {
	if !u.byKind() {
		return "", nil
	}
	err = bulk.JoinKeys(u.refused.Keys(), present, func(refused, now *client.KeyValue) error {
		if refused != nil && kube.IsEncrypted(now.GetValue()) {
			flags += " --include " + layout.ShellKey(string(now.Key))
		}
		return nil
	})
	return flags, err
}
