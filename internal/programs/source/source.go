// Package source reads from a cluster what a rollout needs: the newest settings of a program, each
// change, earlier settings, and the records of its service. Settings stay keys and values.
package source

import (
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
	// Guard, if set, checks each reading. Then only one goroutine may read at a time.
	Guard *rollout.Guard
}

// Reading has the newest settings, and the point of the history at which they were read.
type Reading struct {
	Settings *rollout.Settings
	At       follow.Position
	Present  follow.Present
	All      [][]*mvccpb.KeyValue // the settings of each prefix, and its confirmations
}

// Settings examines the keys of each prefix.
func (s Source) Settings(revision int64, keys [][]*mvccpb.KeyValue) *rollout.Settings {
	settings := &rollout.Settings{Stamp: &roster.Stamp{Revision: revision}, Keys: keys}
	for i, prefix := range s.Prefixes {
		settings.Stamp.Layers = append(settings.Stamp.Layers, roster.LayerOf(prefix, keys[i]))
	}
	if s.Examine != nil {
		settings.Effect, settings.Refusal = s.Examine(settings)
	}
	return settings
}

// Read returns the newest settings. All prefixes are read at one revision, so a program never gets
// half of a change.
func (s Source) Read(ctx context.Context, c *client.Client) (Reading, error) {
	for reading, err := range s.Follow(ctx, c) {
		return reading, err
	}
	return Reading{}, ctx.Err()
}

// Follow gives the newest settings, and then each change, until ctx ends. It also gives each error,
// and goes on after a pause. After an error, it gives the settings again, even the same ones.
func (s Source) Follow(ctx context.Context, c *client.Client) iter.Seq2[Reading, error] {
	return func(yield func(Reading, error) bool) {
		queues := declared.NewJudge(c, s.Prefixes...)
		cfg := follow.Config{MaxKeys: maxKeys, MaxBytes: maxBytes,
			Skip: func(kv *mvccpb.KeyValue) bool { return queues.IsTask(ctx, kv) || isSkipped(kv) }}
		for _, prefix := range s.Prefixes {
			if r := follow.Prefix(prefix); !slices.Contains(cfg.Ranges, r) {
				cfg.Ranges = append(cfg.Ranges, r)
			}
		}
		f := c.Follower(cfg)
		var last *rollout.Settings
		for update, err := range f.Updates(client.WithRequireLeader(ctx)) {
			if s.Guard != nil {
				s.Guard.See(update)
			}
			queues.Follow(update)
			next := Reading{At: f.Position(), Present: f.Present()}
			tooLarge, isTooLarge := errors.AsType[*follow.TooLargeError](err)
			switch {
			case isTooLarge && last != nil && last.Stamp.Layers[0].ID == unread:
				continue
			case isTooLarge:
				next, err = s.refuse(ctx, c, tooLarge)
			case err == nil && last != nil && !update.Listed && !changesAny(update, last, queues.Known):
				continue
			case err == nil:
				if next.All, err = s.keysIn(ctx, f, queues); err == nil {
					next.Settings = s.Settings(revisionOf(update), withoutConfirmations(next.All))
				}
			}
			last = next.Settings
			if err == nil && s.Guard != nil && !s.guard(ctx, c, &next, yield) {
				return
			}
			if !yield(next, s.explain(err)) {
				return
			}
		}
	}
}

// guardPause is the time between two attempts of the guard to read the history.
const guardPause = time.Second

// guard lets the Guard check a reading, and reports whether the reader wants more. It tries again
// after an error, because the follower would wait for the next change.
func (s Source) guard(
	ctx context.Context, c *client.Client, r *Reading, yield func(Reading, error) bool,
) bool {
	for {
		checked, err := s.Guard.Check(r.Settings, r.At, loss.HistoryOf(ctx, c))
		if err == nil {
			r.Settings = checked
			return true
		}
		if !yield(Reading{}, s.explain(err)) || clock.Sleep(ctx, guardPause) != nil {
			return false
		}
	}
}

// changesAny reports whether an update writes a setting, takes one of the last settings away,
// declares a queue, or confirms a loss.
func changesAny(update follow.Update, last *rollout.Settings, queues keylayout.Queues) bool {
	return slices.ContainsFunc(update.Changes, func(c follow.Change) bool {
		had := slices.ContainsFunc(last.Keys, func(keys []*mvccpb.KeyValue) bool {
			return len(follow.Key(string(c.KV.Key)).Of(keys)) > 0
		})
		key := string(c.KV.Key)
		isSetting := queues.RoleOf(key, string(c.KV.Value), c.KV.Lease) == keylayout.RoleSetting
		_, isMark := keylayout.MarkOf(key)
		return had || (c.Kind == follow.Put && (isSetting || isMark))
	})
}

// revisionOf returns that of the last change, unless a list has hidden it.
func revisionOf(update follow.Update) int64 {
	if update.Listed || len(update.Changes) == 0 {
		return update.Revision
	}
	return update.Changes[len(update.Changes)-1].KV.ModRevision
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

func withoutConfirmations(all [][]*mvccpb.KeyValue) (settings [][]*mvccpb.KeyValue) {
	for _, keys := range all {
		settings = append(settings, slices.DeleteFunc(slices.Clone(keys), loss.IsConfirmation))
	}
	return settings
}

func isSkipped(kv *mvccpb.KeyValue) bool { return hasRole(kv) && !loss.IsConfirmation(kv) }

// hasRole keeps locks, instances and confirmations out: they may lie below a prefix. Only a
// declared.Judge knows the tasks.
func hasRole(kv *mvccpb.KeyValue) bool {
	role := keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease)
	return loss.IsConfirmation(kv) || (role != keylayout.RoleSetting && role != keylayout.RoleTask)
}

// refuse returns the settings that stand for too many keys.
func (s Source) refuse(ctx context.Context, c *client.Client, cause error) (Reading, error) {
	now, err := c.Do(ctx, client.OpGet(s.Prefixes[0], client.WithCountOnly()))
	if err != nil {
		return Reading{}, err
	}
	header := now.Get().Header
	stamp := &roster.Stamp{Revision: header.GetRevision()}
	for _, prefix := range s.Prefixes {
		stamp.Layers = append(stamp.Layers, roster.Layer{Prefix: prefix, ID: unread})
	}
	refusal := fmt.Errorf("the settings are too large, because %w: name a longer prefix", cause)
	return Reading{
		Settings: &rollout.Settings{Stamp: stamp, Refusal: refusal},
		At:       follow.Position{Cluster: header.GetClusterId(), Revision: stamp.Revision},
	}, nil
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
