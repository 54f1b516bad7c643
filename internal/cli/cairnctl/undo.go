package cairnctl

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/kube"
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
	oldKeys
	flags         string // for a command that repeats this one
	connection    string // the part of them that any undo takes
	atGiven       bool
	pause         bool
	yes           bool
	listAll       bool
	resetChanged  bool
	deleteCreated bool

	plan     *plan
	expected spool // the keys that the plan puts, without values
	refused  spool // the keys that have changed between plan and write
	progress *progress
	alive    map[int64]bool // by lease
	found    differences
}

// differences counts the keys that are not as they were.
type differences struct {
	deleted   int64
	changed   int64
	created   int64
	expired   int64  // deleted or changed, and the old lease has ended
	marked    int64  // objects of Kubernetes that come back with a deletionTimestamp
	namespace string // of Kubernetes, among the deleted keys
}

func (a *app) undoCommand() *cobra.Command {
	u := &undo{oldKeys: oldKeys{app: a}, alive: map[int64]bool{}}
	var at string
	var prefix bool
	cmd := &cobra.Command{
		Use:   "undo PREFIX --at MOMENT",
		Short: "Brings back the keys that a prefix had at an earlier moment",
		Long: `Brings back the keys that a prefix had at an earlier moment. Without --yes it only
shows the changes: + comes back, ~ is reset, - is deleted. "cairn history" finds the
moment. The old keys come from the archive, or else from the cluster's own history.

Each write checks that nobody has changed the key meanwhile. A key whose lease has
ended does not come back. Older keys are written first, and all are read again at the
end. A large undo is not atomic, and can be run again.

--namespace brings back a deleted namespace of Kubernetes, and finds the moment itself.`,
		Example: `  cairn undo app/ --at rev:88122
  cairn undo app/ --at 10m --exclude 'app/cache/*' --yes
  cairn undo --namespace shop`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := u.take(cmd.Flags(), args, `name one prefix, or "" for all keys`); err != nil {
				return err
			}
			u.flags = repeatedFlags(cmd, "at", "yes", "pause-controllers") + u.patternFlags()
			u.connection = repeatedFlags(cmd, "at", "yes", "exact", "changed", "created")
			switch u.atGiven = cmd.Flags().Changed("at"); {
			case u.exact && (prefix || u.prefix == ""):
				return etcdctl.BadArgs("--exact needs one key, and no --prefix")
			case u.namespace != "" && (u.exact || u.deleteCreated):
				return etcdctl.BadArgs("--namespace takes neither --exact nor --created")
			case u.namespace == "" && u.pause:
				return etcdctl.BadArgs("--pause-controllers needs --namespace")
			case u.namespace == "" && at == "":
				return etcdctl.BadArgs("give --at rev:N or --at 10m, a moment before the mistake. " +
					"`cairn history PREFIX --prefix` finds the revision")
			case u.atGiven:
				if err := u.parseAt(at); err != nil {
					return err
				}
			}
			if u.namespace != "" {
				return a.withCluster(cmd, etcdctl.TextOnly, u.runNamespace)
			}
			return a.withCluster(cmd, etcdctl.TextOnly, u.run)
		},
	}
	f := cmd.Flags()
	f.StringVar(&at, "at", "", atHelp)
	f.BoolVar(&u.exact, "exact", false, "only this key, not all keys that begin with it")
	f.BoolVar(&prefix, "prefix", false, "has no effect: that is the default")
	f.BoolVar(&u.yes, "yes", false, "write the changes")
	f.BoolVar(&u.resetChanged, "changed", false, "also reset keys that were changed since")
	f.BoolVar(&u.deleteCreated, "created", false, "also delete keys that were created since")
	f.BoolVar(&u.listAll, "list", false, fmt.Sprint("list all changes, not only ", previewLines))
	f.BoolVar(&u.pause, "pause-controllers", false,
		"with --namespace: pause kube-controller-manager, for the whole cluster, during the undo")
	u.addFlags(f)
	u.archive.Add(f)
	return cmd
}

// begin starts with an empty plan.
func (u *undo) begin(ctx context.Context, c *client.Client) (err error) {
	u.close()
	u.found, u.expected, u.refused = differences{}, spool{order: byKey}, spool{order: byKey}
	u.progress = u.newProgress("comparing: %s keys")
	if u.plan, err = u.newPlan(ctx, c, true); err == nil {
		u.plan.refused = &u.refused
	}
	return err
}

func (u *undo) close() {
	u.refused.close()
	if u.expected.close(); u.plan != nil {
		u.plan.close()
	}
}

func (u *undo) run(ctx context.Context, c *client.Client) (err error) {
	if _, err := checkRead(ctx, c, u.prefix, 0, u.options()...); err != nil {
		return err
	}
	if err := u.begin(ctx, c); err != nil {
		return err
	}
	defer u.close()
	var keys int64
	err = joinKeys(u.stream(ctx, c), u.read(ctx, c), func(then, now *client.KeyValue) error {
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
	return u.finish(ctx, done, u.read(ctx, c, client.WithKeysOnly()), "key")
}

func (u *undo) finish(ctx context.Context, done outcome, present keyStream, noun string) error {
	if err := u.check(ctx, done, present, noun); err != nil {
		return err
	}
	u.say("Done: %s.", counted(done.written, noun))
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
		return u.add('-', write{Key: string(now.Key), Delete: true, Seen: now.ModRevision,
			Created: now.CreateRevision}, now)
	}
	if now != nil && now.Lease == then.Lease && bytes.Equal(now.Value, then.Value) {
		return nil
	}
	if alive, err := u.leaseAlive(ctx, then.Lease); err != nil || !alive {
		u.found.expired++
		return err
	}
	w := restoring(then)
	if w.Seen = now.GetModRevision(); now == nil {
		if k := u.root().Parse(w.Key); k.IsNamespace() {
			u.found.namespace = k.Name
		}
		if u.root().Parse(w.Key).Folder != "" && kube.Decode(then.Value).Deleting {
			u.found.marked++
		}
		u.found.deleted++
		return u.add('+', w, then)
	}
	if u.found.changed++; !u.resetChanged {
		return nil
	}
	return u.add('~', w, then)
}

func (u *undo) add(mark rune, w write, kv *client.KeyValue) error {
	if u.listAll || u.namespace == "" && u.plan.count < previewLines {
		u.progress.clear()
		u.say("%c %s  %s", mark, shown(w.Key), layout.Size(int64(len(kv.Value))))
	}
	if !w.Delete && !w.MayEnd {
		if err := u.expected.add(write{Key: w.Key, Lease: w.Lease}); err != nil {
			return err
		}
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
	case keys == 0 && u.patternFlags() != "":
		u.say("The patterns select no key at %v. A pattern must match the whole key.", u.at)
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
	if u.found.marked > 0 {
		u.note("Warning: at that moment, Kubernetes was deleting %s already, and will go on. Name a "+
			`moment before the line "deletion began" of cairn history.`, counted(u.found.marked, "object"))
	}
	if u.found.namespace != "" {
		u.note("Warning: these keys have a namespace of Kubernetes. To bring it back whole, and "+
			"nothing else: %s", namespaceLine(u.root(), u.found.namespace, u.connection))
	}
}
