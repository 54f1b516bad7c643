// Package source reads from a cluster what a rollout needs: the newest settings of a program, each
// change, earlier settings, and the records of its service. Settings stay keys and values.
package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// These bound the settings of each prefix, so that one that is too short fails quickly.
const (
	maxKeys  = 200_000
	maxBytes = 8 << 20 // more than any system gives to a new process
)

// unread is the ID of a layer whose keys were too many to read.
const unread = "unread"

// Source names the settings of a program.
type Source struct {
	Prefixes []string // each ends with a slash
	// Examine returns the Effect and the Refusal of settings that have only Stamp and Keys yet.
	// It is nil for a reader that starts no program.
	Examine func(*rollout.Settings) (effect string, refusal error)
	// LeftOut, if set, names the keys that Follow leaves out only for their form.
	LeftOut *keylayout.FormNotes
}

// Reading has the newest settings, and what a later reading is compared with.
type Reading struct {
	Settings *rollout.Settings
	Present  follow.Present
	All      [][]*mvccpb.KeyValue // of each prefix: its settings and its confirmations
	// Origin has the last settings without a loss.
	Origin loss.Origin
	Listed bool // it does not follow from the last reading by a watch
}

// Settings examines the keys that each prefix has at a position. Confirmations may be among them.
// changed is the revision of a change that the keys may not show, or 0.
func (s Source) Settings(
	at follow.Position, changed int64, all [][]*mvccpb.KeyValue,
) *rollout.Settings {
	stamp := &roster.Stamp{Revision: at.Revision, Change: changed}
	settings := &rollout.Settings{Stamp: stamp, At: at}
	for i, prefix := range s.Prefixes {
		for _, kv := range all[i] {
			stamp.Change = max(stamp.Change, kv.ModRevision)
		}
		keys := slices.DeleteFunc(slices.Clone(all[i]), loss.IsConfirmation)
		settings.Keys = append(settings.Keys, keys)
		stamp.Layers = append(stamp.Layers, roster.LayerOf(prefix, keys))
	}
	if s.Examine != nil {
		settings.Effect, settings.Refusal = s.Examine(settings)
	}
	return settings
}

// OriginOf returns what a reading is compared with, to find the keys that the cluster has lost.
func OriginOf(s *rollout.Settings) loss.Origin { return loss.OriginOf(groupsOf(s, s.Keys), s.At) }

func groupsOf(s *rollout.Settings, all [][]*mvccpb.KeyValue) (groups []loss.Group) {
	for i, keys := range s.Keys {
		groups = append(groups,
			loss.Group{Range: follow.Prefix(s.Stamp.Layers[i].Prefix), All: all[i], Used: keys})
	}
	return groups
}

// Read returns the newest settings. All prefixes are read at one revision, so a program never gets
// half of a change.
func (s Source) Read(ctx context.Context, c *client.Client) (Reading, error) {
	return s.ReadAfter(ctx, c, loss.Origin{})
}

// ReadAfter is Read for one who has earlier settings.
func (s Source) ReadAfter(
	ctx context.Context, c *client.Client, origin loss.Origin,
) (Reading, error) {
	for reading, err := range s.Follow(ctx, c, origin) {
		return reading, err
	}
	return Reading{}, ctx.Err()
}

// Follow gives the newest settings, and then each change, until ctx ends. It also gives each error,
// and goes on after a pause.
func (s Source) Follow(
	ctx context.Context, c *client.Client, origin loss.Origin,
) iter.Seq2[Reading, error] {
	return func(yield func(Reading, error) bool) {
		queues := declared.NewJudge(c, s.Prefixes...)
		cfg := follow.Config{MaxKeys: maxKeys, MaxBytes: maxBytes,
			Skip: func(kv *mvccpb.KeyValue) bool {
				if s.LeftOut != nil {
					s.LeftOut.Note(string(kv.Key), kv.Value, kv.Lease)
				}
				return queues.IsTask(ctx, kv) || hasRole(kv)
			}}
		for _, prefix := range s.Prefixes {
			if r := follow.Prefix(prefix); !slices.Contains(cfg.Ranges, r) {
				cfg.Ranges = append(cfg.Ranges, r)
			}
		}
		f := c.Follower(cfg)
		var last *rollout.Settings
		failed := false
		for update, err := range f.Updates(client.WithRequireLeader(ctx)) {
			origin = withoutDeleted(origin, update)
			queues.Follow(update)
			next := Reading{Present: f.Present(), Origin: origin, Listed: update.Listed}
			tooLarge, isTooLarge := errors.AsType[*follow.TooLargeError](err)
			switch {
			case isTooLarge && last != nil && last.Keys == nil:
				continue
			case isTooLarge:
				next.Settings, err = s.refuseNow(ctx, c, tooLarge)
			case err == nil:
				watched := !update.Listed && last != nil && last.Keys != nil && !failed
				changed := lastChange(update, last, queues.Known)
				if watched && changed == 0 && !slices.ContainsFunc(update.Changes, declaresQueue) {
					continue
				}
				if next.All, err = s.keysIn(ctx, f, queues); err != nil {
					break
				}
				next.Settings = s.Settings(f.Position(), changed, next.All)
				if changed == 0 && last != nil && next.Settings.Stamp.Same(last.Stamp) && watched {
					continue // the new queue had no task yet
				}
				if !s.findLoss(ctx, c, &next, yield) {
					return
				}
			}
			last, origin, failed = cmp.Or(next.Settings, last), next.Origin, err != nil
			if !yield(next, s.explain(err)) {
				return
			}
		}
	}
}

func withoutDeleted(origin loss.Origin, update follow.Update) loss.Origin {
	deleted := map[string]bool{}
	for _, c := range update.Changes {
		if c.Kind == follow.Deleted {
			deleted[string(c.KV.Key)] = true
		}
	}
	if len(deleted) == 0 {
		return origin
	}
	return origin.Forget(func(name string) bool { return deleted[name] })
}

// lossPause is the time between two attempts to read the history.
const lossPause = time.Second

// findLoss completes a reading, and reports whether the reader wants more. It tries again after an
// error, because the follower would wait for the next change.
func (s Source) findLoss(
	ctx context.Context, c *client.Client, r *Reading, yield func(Reading, error) bool,
) bool {
	for {
		origin, lost, err := r.Origin.Check(groupsOf(r.Settings, r.All), r.Present,
			loss.HistoryOf(ctx, c))
		if err == nil {
			r.Origin = origin
			if len(lost) > 0 {
				r.Settings.Loss = lost
			}
			return true
		}
		if !yield(Reading{}, s.explain(err)) || clock.Sleep(ctx, lossPause) != nil {
			return false
		}
	}
}

// lastChange returns the last revision at which a watch has seen a write of a setting or of a
// confirmation, or that has taken a setting away. It is 0 if there is none.
func lastChange(update follow.Update, last *rollout.Settings, queues keylayout.Queues) int64 {
	if update.Listed || last == nil {
		return 0
	}
	for _, c := range slices.Backward(update.Changes) {
		had := slices.ContainsFunc(last.Keys, func(keys []*mvccpb.KeyValue) bool {
			return len(follow.Key(string(c.KV.Key)).Of(keys)) > 0
		})
		role := queues.RoleOf(string(c.KV.Key), string(c.KV.Value), c.KV.Lease)
		if had || (c.Kind == follow.Put && role == keylayout.RoleSetting) {
			return c.KV.ModRevision
		}
	}
	return 0
}

func declaresQueue(c follow.Change) bool {
	_, isMark := keylayout.MarkOf(string(c.KV.Key))
	return isMark && c.Kind == follow.Put
}

// keysIn leaves out the tasks that the follower has got before their queue was declared.
func (s Source) keysIn(
	ctx context.Context, f *follow.Follower, queues *declared.Judge,
) (keys [][]*mvccpb.KeyValue, _ error) {
	for _, prefix := range s.Prefixes {
		settings, err := queues.Settings(ctx, f.Keys(follow.Prefix(prefix)))
		if err != nil {
			return nil, err
		}
		keys = append(keys, settings)
	}
	return keys, nil
}

// hasRole keeps locks and instances out: they may lie below a prefix. Only a declared.Judge knows
// the tasks.
func hasRole(kv *mvccpb.KeyValue) bool {
	role := keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease)
	return role != keylayout.RoleSetting && role != keylayout.RoleTask
}

// refuseNow returns the settings that stand for too many keys at the present revision.
func (s Source) refuseNow(
	ctx context.Context, c *client.Client, cause error,
) (*rollout.Settings, error) {
	now, err := c.Do(ctx, client.OpGet(s.Prefixes[0], client.WithCountOnly()))
	if err != nil {
		return nil, err
	}
	return s.Unread(now.Get().Header.GetRevision(), errTooLarge(cause)), nil
}

func errTooLarge(cause error) error {
	return fmt.Errorf("the settings are too large, because %w: name a longer prefix", cause)
}

// Unread returns refused settings without keys.
func (s Source) Unread(revision int64, refusal error) *rollout.Settings {
	stamp := &roster.Stamp{Revision: revision, Change: revision}
	for _, prefix := range s.Prefixes {
		stamp.Layers = append(stamp.Layers, roster.Layer{Prefix: prefix, ID: unread})
	}
	return &rollout.Settings{Stamp: stamp, Refusal: refusal}
}

func (s Source) explain(err error) error {
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w: the user must be allowed to read each of %q", err, s.Prefixes)
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: give --user", err)
	}
	return err
}
