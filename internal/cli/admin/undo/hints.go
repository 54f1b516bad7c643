package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// This file tells the user that the source, the prefix or the user name may be the wrong one.

// sampledWrites is how many keys of a plan are looked up in the cluster's history.
const sampledWrites = 10_000

// sampleWrite remembers a key that the plan writes.
func (d *differences) sampleWrite(key string) {
	if d.sample == nil {
		d.sample = map[string]bool{}
	}
	if len(d.sample) < sampledWrites {
		d.sample[key] = true
	}
}

func (u *undo) warnOfNewerState(ctx context.Context, c *client.Client) {
	run, found := u.NewerInCluster(ctx, c, u.found.sample)
	if !found {
		return
	}
	line := frame.RevertLine(u.Prefix, run.Revisions, u.clusterFlags)
	u.Note("Warning: the cluster's own history has a newer state of these keys, %s after the "+
		"file. To take that one: %s", words.Counted(run.Last-1-u.Revision, "revision"), line)
}

// checkPrefix fails if the prefix has no key at either moment. With --created, that is the goal.
// A preview of the history only warns: scripts use it to ask what a moment had.
func (u *undo) checkPrefix(ctx context.Context, c *client.Client) error {
	if u.plan.Compared > 0 || u.deleteCreated {
		return nil
	}
	hint := u.Nearest(ctx, c)
	if hint == "" && u.PatternFlags() != "" {
		return nil // the summary speaks of the patterns
	}
	if u.Backup == nil && !u.yes {
		if hint != "" {
			u.Note("Warning: found no %q. %s.", u.Prefix, hint)
		}
		return nil
	}
	text := fmt.Sprintf("no key began with %q at %v", u.Prefix, u.At)
	if u.Exact {
		text = fmt.Sprintf("there was no key %q at %v", u.Prefix, u.At)
	}
	if hint != "" {
		text += ". " + hint
	}
	if u.Backup != nil {
		u.warnOfNewerState(ctx, c)
		return errors.New(text + ". Check the name, or use a backup from before the deletion")
	}
	u.noteV2(ctx, c)
	return errors.New(text + ". Check the name, or name a moment before the deletion")
}

// noteV2 is for an undo that has found no key. It also speaks if v2 has none: the key that the user
// misses may have been deleted there.
func (u *undo) noteV2(ctx context.Context, c *client.Client) {
	u.Note("%s.", cmp.Or(u.V2Hint(ctx, c, u.Prefix),
		"Undo does not cover keys of the v2 API. Only a restore brings them back"))
}

// hintAtPlan follows the summary of a plan with writes.
func (u *undo) hintAtPlan(ctx context.Context, c *client.Client) {
	if u.revisionList == nil && u.takesLongerKeys(ctx, c) {
		u.Note("Warning: %s is a whole key, and the plan has keys that only begin with it. "+
			"To leave those out, add --exact.", words.Shown(u.Prefix))
	}
	if !u.yes {
		if err := u.plan.Writes.CheckPermission(ctx); err != nil {
			u.Note("Warning: %v.", err)
		}
	}
	u.warnOfNewerState(ctx, c)
	u.warnOfOutside(ctx)
}

func (u *undo) takesLongerKeys(ctx context.Context, c *client.Client) bool {
	if u.Exact || u.Prefix == "" || strings.HasSuffix(u.Prefix, "/") {
		return false
	}
	if u.found.sample[u.Prefix] {
		return u.plan.Writes.Count > 1
	}
	kv, _ := past.GetOne(ctx, c, u.Prefix, client.WithKeysOnly()) // it is only for a hint
	return kv != nil
}
