package cairnctl

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/layout"
)

const (
	previewLines = 20
	maxLeases    = 100_000 // whose state an undo remembers
)

// keyStream has keys in ascending order. It ends after an error.
type keyStream = iter.Seq2[*client.KeyValue, error]

// undo is one run of `cairn undo`.
type undo struct {
	*app
	prefix        string
	exact         bool   // the prefix is one key
	flags         string // for a command that repeats this one
	at            archive.At
	archive       archivecmd.Flags
	yes           bool
	listAll       bool
	resetChanged  bool
	deleteCreated bool

	revision int64 // that at means
	plan     *plan
	progress *progress
	alive    map[int64]bool // by lease
	found    differences
}

// differences counts the keys that are not as they were.
type differences struct {
	deleted int64
	changed int64
	created int64
	expired int64 // deleted or changed, and the old lease has ended
}

func (a *app) undoCommand() *cobra.Command {
	u := &undo{app: a, alive: map[int64]bool{}}
	var at string
	var prefix bool
	cmd := &cobra.Command{
		Use:   "undo PREFIX --at MOMENT",
		Short: "Brings back the keys that a prefix had at an earlier moment",
		Long: `Brings back the keys that a prefix had at an earlier moment. Without --yes it only
shows the changes: + comes back, ~ is reset, - is deleted. "cairn history" finds the
moment. The old keys come from the archive, or else from the cluster's own history.

Each write checks that nobody has changed the key meanwhile. A key whose lease has
ended does not come back. A large undo is not atomic, and can be run again.`,
		Example: `  cairn undo app/ --at rev:88122
  cairn undo app/ --at rev:88122 --yes`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) != 1 {
				return etcdctl.BadArgs(`name one prefix, or "" for all keys`)
			}
			if u.exact && (prefix || args[0] == "") {
				return etcdctl.BadArgs("--exact needs one key, and no --prefix")
			}
			u.prefix, u.flags = args[0], repeatedFlags(cmd, "at", "yes")
			const find = "`cairn history PREFIX --prefix` finds the revision"
			if at == "" {
				return etcdctl.BadArgs("give --at rev:N, a revision before the mistake. " + find)
			}
			if u.at, err = archive.ParseAt(at, time.Now()); err != nil {
				return etcdctl.BadArgs("--at: %w", err)
			}
			if u.archive.URL == "" && u.at.Revision == 0 {
				return etcdctl.BadArgs("without --archive, --at takes only rev:N. " + find)
			}
			return a.withCluster(cmd, etcdctl.TextOnly, u.run)
		},
	}
	f := cmd.Flags()
	f.StringVar(&at, "at", "", "rev:N; with an archive also a time in UTC, 10m (ago) or entry:N")
	f.BoolVar(&u.exact, "exact", false, "only this key, not all keys that begin with it")
	f.BoolVar(&prefix, "prefix", false, "has no effect: that is the default")
	f.BoolVar(&u.yes, "yes", false, "write the changes")
	f.BoolVar(&u.resetChanged, "changed", false, "also reset keys that were changed since")
	f.BoolVar(&u.deleteCreated, "created", false, "also delete keys that were created since")
	f.BoolVar(&u.listAll, "list", false, fmt.Sprint("list all changes, not only ", previewLines))
	u.archive.Add(f)
	return cmd
}

// options returns those of a get of the keys.
func (u *undo) options() []client.OpOption {
	if u.exact {
		return nil
	}
	return []client.OpOption{client.WithPrefix()}
}

// keysAt returns the keys from the cluster. The revision 0 is the present one.
func (u *undo) keysAt(ctx context.Context, c *client.Client, rev int64) keyStream {
	if !u.exact {
		return c.Prefix(ctx, u.prefix, client.WithRev(rev))
	}
	return func(yield func(*client.KeyValue, error) bool) {
		if resp, err := c.Do(ctx, client.OpGet(u.prefix, client.WithRev(rev))); err != nil {
			yield(nil, err)
		} else if kvs := resp.Get().Kvs; len(kvs) > 0 {
			yield(kvs[0], nil)
		}
	}
}

func (u *undo) run(ctx context.Context, c *client.Client) (err error) {
	past := u.archivedKeys(ctx)
	if u.archive.URL == "" {
		u.revision, past = u.at.Revision, u.keysAt(ctx, c, u.at.Revision)
	}
	if _, err := checkRead(ctx, c, u.prefix, u.revision, u.options()...); err != nil {
		return err
	}
	if u.plan, err = u.newPlan(ctx, c, true); err != nil {
		return err
	}
	defer u.plan.close()
	u.progress = u.newProgress("comparing: %s keys")
	var keys int64
	err = joinKeys(past, u.keysAt(ctx, c, 0), func(then, now *client.KeyValue) error {
		keys++
		u.progress.set(keys)
		return u.compare(ctx, then, now)
	})
	u.progress.clear()
	if err != nil {
		return nothingWritten(err)
	}
	u.summarize(keys)
	if u.plan.count == 0 {
		return nil
	}
	u.plan.again = undoLine(u.prefix, u.revision, u.flags+" --yes")
	if !u.yes {
		if u.at.Revision > 0 {
			u.say("Nothing was written. Add --yes to do it.")
		} else {
			u.say("Nothing was written. To do it: %s", u.plan.again)
		}
		return nil
	}
	done, err := u.plan.run(ctx)
	if err != nil {
		return err
	}
	u.say("Done: %s.", counted(done.written, "key"))
	if done.conflicts+done.expired > 0 {
		u.say("Left alone: %d changed meanwhile, %d whose lease has ended meanwhile.",
			done.conflicts, done.expired)
	}
	if done.denied > 0 {
		return fmt.Errorf("left out %s whose lease also holds a key that this user may not write. "+
			"Repeat the undo with --at rev:%d as a user who may", counted(done.denied, "key"),
			u.revision)
	}
	return nil
}

// joinKeys calls each once for each key of both streams. The side without the key is nil.
func joinKeys(past, present keyStream, each func(then, now *client.KeyValue) error) error {
	nextThen, stopThen := iter.Pull2(past)
	defer stopThen()
	nextNow, stopNow := iter.Pull2(present)
	defer stopNow()
	var then, now *client.KeyValue
	var err error
	for err == nil {
		if then == nil {
			then, err, _ = nextThen()
		}
		if now == nil && err == nil {
			now, err, _ = nextNow()
		}
		switch order := bytes.Compare(then.GetKey(), now.GetKey()); {
		case err != nil || then == nil && now == nil:
			return err
		case now == nil || then != nil && order < 0:
			err, then = each(then, nil), nil
		case then == nil || order > 0:
			err, now = each(nil, now), nil
		default:
			err, then, now = each(then, now), nil, nil
		}
	}
	return err
}

// compare decides what happens to one key.
func (u *undo) compare(ctx context.Context, then, now *client.KeyValue) error {
	if then == nil {
		if u.found.created++; !u.deleteCreated {
			return nil
		}
		return u.add('-', write{Key: string(now.Key), Delete: true, Seen: now.ModRevision}, now)
	}
	if now != nil && now.Lease == then.Lease && bytes.Equal(now.Value, then.Value) {
		return nil
	}
	if alive, err := u.leaseAlive(ctx, then.Lease); err != nil || !alive {
		u.found.expired++
		return err
	}
	w := write{Key: string(then.Key), Value: string(then.Value), Lease: then.Lease,
		Seen: now.GetModRevision()}
	if now == nil {
		u.found.deleted++
		return u.add('+', w, then)
	}
	if u.found.changed++; !u.resetChanged {
		return nil
	}
	return u.add('~', w, then)
}

func (u *undo) add(mark rune, w write, kv *client.KeyValue) error {
	if u.listAll || u.plan.count < previewLines {
		u.progress.clear()
		u.say("%c %s  %s", mark, shown(w.Key), layout.Size(int64(len(kv.Value))))
	}
	return u.plan.add(w)
}

func (u *undo) leaseAlive(ctx context.Context, id int64) (bool, error) {
	if alive, known := u.alive[id]; known || id == 0 {
		return alive || id == 0, nil
	}
	resp, err := paced(ctx, u.app,
		func(ctx context.Context) (*client.LeaseTimeToLiveResponse, error) {
			return u.plan.client.TimeToLive(ctx, client.LeaseID(id))
		})
	if err != nil {
		return false, err
	}
	if len(u.alive) == maxLeases {
		clear(u.alive)
	}
	u.alive[id] = resp.TTL >= 0
	return u.alive[id], nil
}

func (u *undo) summarize(keys int64) {
	if more := u.plan.count - previewLines; more > 0 && !u.listAll {
		u.say("  ... %s more (--list shows all)", humanize.Comma(more))
	}
	var planned, left []string
	for _, kind := range []struct {
		keys    int64
		wanted  bool
		planned string
		left    string
	}{
		{u.found.deleted, true, "to bring back", ""},
		{u.found.expired, false, "", "whose lease has ended"},
		{u.found.changed, u.resetChanged, "to reset", "changed since (--changed resets them)"},
		{u.found.created, u.deleteCreated, "to delete", "created since (--created deletes them)"},
	} {
		if kind.keys > 0 && kind.wanted {
			planned = append(planned, counted(kind.keys, "key")+" "+kind.planned)
		} else if kind.keys > 0 {
			left = append(left, humanize.Comma(kind.keys)+" "+kind.left)
		}
	}
	switch {
	case len(planned) > 0:
		u.say("%s.", strings.Join(planned, ", "))
	case keys == 0 && u.exact:
		u.say("There was no key %q at %v. Name a moment before the deletion.", u.prefix, u.at)
	case keys == 0:
		u.say("No key began with %q at %v. Name a moment before the deletion.", u.prefix, u.at)
	default:
		u.say("Nothing to bring back from %v.", u.at)
	}
	if len(left) > 0 {
		u.say("Left alone: %s.", strings.Join(left, ", "))
	}
}
