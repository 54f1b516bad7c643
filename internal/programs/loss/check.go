package loss

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Check compares the origin with groups that were read later. Without a loss, it returns the origin
// of these groups. Otherwise it returns the old one, with Noticed. The caller keeps the result for
// the next call.
//
// It calls past only if a key is missing, and the ID of a history is not known.
func (o Origin) Check(groups []Group, now follow.Present, past History) (Origin, Loss, error) {
	d := o.differ(groups)
	answer := now.Contains(o.At)
	_, forked := now.ForkOf(o.At.History)
	// A loss at another cluster, as with wrong endpoints, says nothing about this one.
	noticed, lasts := o.Noticed, o.Noticed.Revision != 0 && !o.Noticed.IsGone(now.Position)
	if !lasts {
		noticed = now.Position
	}
	// An older copy of a member's files has the same history. Only its keys and its revision tell.
	if !forked && (d.wentBack || lasts) {
		answer = follow.No
	}
	if answer == follow.Yes {
		return OriginOf(groups, now.Position), nil, nil
	}

	since := o.lastRestored(now, noticed)
	lost := d.notWrittenAfter(since)
	missing := d.missing
	var err error
	switch {
	case forked: // a key that existed at the fork came with the backup, and was deleted since
		missing = slices.DeleteFunc(missing, func(m missingKey) bool {
			return m.Created != 0 && m.Created <= since
		})
	case answer == follow.Unknown && len(lost) == 0:
		missing, err = o.withoutProven(missing, d.newestLeft, now.Revision, past)
	}
	if err != nil {
		return o, nil, err
	}
	for _, m := range missing {
		lost = append(lost, Lost{m.Name, Missing, m.folder})
	}

	// A later backup may have a confirmation that was given after the fork.
	lost = unconfirmed(lost, groups, max(since, beginOf(now)))
	if len(lost) == 0 {
		return OriginOf(groups, now.Position), nil, nil
	}
	slices.SortStableFunc(lost, func(a, b Lost) int { return strings.Compare(a.Name, b.Name) })
	o.Noticed = noticed
	return o, slices.CompactFunc(lost, func(a, b Lost) bool { return a.Name == b.Name }), nil
}

// lastRestored returns the last revision that may come from a backup. Somebody has written each
// newer key since.
func (o Origin) lastRestored(now follow.Present, noticed follow.Position) int64 {
	if fork, ok := now.ForkOf(o.At.History); ok {
		return fork
	}
	begin := beginOf(now)
	// A backup with a revision after the origin has lost nothing of it.
	cautious := min(o.At.Revision, noticed.Revision)
	switch {
	case now.History == "" || now.History == o.At.History:
		return cautious
	case o.At.IsGone(now.Position):
		return begin
	case begin > 0: // the origin has no history, and may be from before or after the restore
		return min(cautious, begin)
	}
	return cautious
}

// beginOf returns the revision with which the present history has begun.
func beginOf(now follow.Present) int64 {
	if len(now.Forks) == 0 {
		return 0
	}
	return now.Forks[0].Revision
}

// difference is that between an origin and later groups.
type difference struct {
	missing []missingKey
	changed []changedKey
	// newestLeft is the newest revision at which the origin and the groups have the same key.
	newestLeft int64
	wentBack   bool // a key has a lower revision than before
}

type missingKey struct {
	Key
	folder string
}

type changedKey struct {
	Lost
	revision int64
}

func (o Origin) differ(groups []Group) (d difference) {
	for _, g := range groups {
		before := within(o.Keys, g.Range)
		live := g.liveServices()
		for _, key := range before {
			found := follow.Key(key.Name).Of(g.All)
			switch {
			case len(found) > 0:
				d.compare(key, found[0], g)
			case !key.Instance || !isBelowAny(key.Name, live):
				// Instances may come back under other names, so any of them stands for all.
				d.missing = append(d.missing, missingKey{key, g.folderOf(key.Name)})
			}
		}
		for _, kv := range g.lasting() {
			name := string(kv.Key)
			_, had := slices.BinarySearchFunc(before, Key{Name: name}, ByName)
			if !had && o.wasWholeAt(name) && !g.isInstance(kv) {
				d.changed = append(d.changed,
					changedKey{Lost{name, Returned, g.folderOf(name)}, kv.ModRevision})
			}
		}
	}
	return d
}

// compare takes a key that is still there.
func (d *difference) compare(key Key, kv *mvccpb.KeyValue, g Group) {
	same := key.Sum == "" || key.Sum == SumOf(kv.Value)
	switch {
	case same && kv.CreateRevision == key.Created && kv.ModRevision == key.Modified:
		d.newestLeft = max(d.newestLeft, key.Modified)
	case kv.CreateRevision == key.Created:
		d.newestLeft = max(d.newestLeft, key.Created)
	}
	d.wentBack = d.wentBack || kv.ModRevision < key.Modified
	if !same && !g.isInstance(kv) { // an instance writes its key again, or the key expires
		d.changed = append(d.changed,
			changedKey{Lost{key.Name, Older, g.folderOf(key.Name)}, kv.ModRevision})
	}
}

func (d difference) notWrittenAfter(revision int64) (lost Loss) {
	for _, c := range d.changed {
		if c.revision <= revision {
			lost = append(lost, c.Lost)
		}
	}
	return lost
}

func (o Origin) wasWholeAt(name string) bool {
	return slices.ContainsFunc(o.Whole, func(r follow.Range) bool {
		return r.Covers(follow.Key(name))
	})
}

func (g Group) liveServices() map[string]bool {
	live := map[string]bool{}
	for _, kv := range g.Used {
		if !g.isInstance(kv) {
			continue
		}
		if in, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease); ok {
			live[in.Service+"/"] = true
		}
	}
	return live
}

// isBelowAny also counts the key of a folder without its slash, which a template reads with it.
func isBelowAny(name string, folders map[string]bool) bool {
	name += "/"
	for i := range len(name) {
		if name[i] == '/' && folders[name[:i+1]] {
			return true
		}
	}
	return false
}

// folderOf returns the folder whose confirmation counts for a key of the group.
func (g Group) folderOf(name string) string {
	if strings.HasSuffix(g.From, "/") {
		return g.From
	}
	// The group is one key, or all keys.
	first, _, _ := strings.Cut(name[len(g.From):], "/")
	return g.From + first + "/"
}

func unconfirmed(lost Loss, groups []Group, since int64) Loss {
	confirmed := map[string]bool{}
	for _, g := range groups {
		for _, kv := range g.All {
			if IsConfirmation(kv) && kv.ModRevision > since {
				confirmed[string(kv.Key)] = true
			}
		}
	}
	return slices.DeleteFunc(lost, func(l Lost) bool { return isBelowAny(l.Name, confirmed) })
}

// withoutProven is the rule without the ID of a history. A missing key counts as deleted only if
// this cluster has had it:
//
//   - Its history has the key, at the revision of the origin or later.
//   - That revision is compacted, but a key is left that is not older. So a backup from which the
//     cluster may come had both.
func (o Origin) withoutProven(
	missing []missingKey, newestLeft, now int64, past History,
) (unproven []missingKey, _ error) {
	for len(missing) > 0 {
		// The user may be allowed to read each folder, and nothing between them.
		n := 1
		for n < len(missing) && missing[n].folder == missing[0].folder &&
			missing[n].Name > missing[n-1].Name &&
			strings.HasPrefix(missing[0].Name, missing[0].folder) {
			n++
		}
		gone, revision := missing[:n], o.At.Revision
		missing = missing[n:]
		for _, m := range gone {
			revision = max(revision, m.Created)
		}
		var created map[string]int64
		var err error
		if o.At.Revision > 0 && revision <= now {
			created, err = past(
				follow.Range{From: gone[0].Name, To: follow.Key(gone[n-1].Name).To}, revision)
		}
		compacted := errors.Is(err, rpctypes.ErrCompacted)
		if err != nil && !compacted {
			return nil, fmt.Errorf("find out why the key %q is gone: %w", gone[0].Name, err)
		}
		for _, m := range gone {
			proven := created[m.Name] == m.Created || (compacted && m.Created <= newestLeft)
			if m.Created == 0 || !proven {
				unproven = append(unproven, m)
			}
		}
	}
	return unproven, nil
}
