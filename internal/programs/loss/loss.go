// Package loss tells a deletion from a loss. A key may be gone because somebody has deleted it, or
// because the cluster is a restored, an emptied or a wrong one. Only a deletion may change a file
// or a variable. Three things prove one:
//
//   - The follower has seen it. Then the caller takes the key out of its Origin.
//   - The history of this cluster has the key, at the revision of the origin or later.
//   - That revision is compacted, but a key of the origin is left that is not older. So a backup
//     from which the cluster may come had both.
package loss

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Key is a key from which a file or a variable was made.
type Key struct {
	Name    string
	Created int64 // 0 if it is not known
	Leased  bool
}

// ByName is the order of the keys of an Origin.
func ByName(a, b Key) int { return strings.Compare(a.Name, b.Name) }

// Origin lists the keys from which something was made.
type Origin struct {
	// At is where the keys existed. Those of one group may be newer, as in recalled settings.
	At   follow.Position
	Keys []Key // sorted
	// TrustsRevision adds a fourth proof, for a compacted history: any key of the origin is left,
	// so the cluster was not emptied, and its revision has neither gone back nor leapt, so it was
	// not restored. That misses a restore with a small raise, which leads to a whole earlier state.
	TrustsRevision bool
}

const (
	// minRaised is the raise that etcd's manual advises. "cairn restore" goes far beyond it.
	minRaised = 1_000_000_000
	// minLeap is what the clock adds to the revision of "cairn restore" in ten seconds.
	minLeap = 1_000_000
)

// mayBeRaised reports whether a restore may have raised the revision from one to the other.
func mayBeRaised(from, to int64) bool { return to >= minRaised && to-from >= minLeap }

// KeysOf returns the keys for the Origin of what is made from some groups.
func KeysOf(groups []Group) (keys []Key) {
	for _, g := range groups {
		for _, kv := range g.Used {
			if !comesAndGoes(kv) {
				keys = append(keys, Key{string(kv.Key), kv.CreateRevision, kv.Lease != 0})
			}
		}
	}
	slices.SortFunc(keys, ByName)
	return slices.Compact(keys)
}

// comesAndGoes reports whether nobody would write a key again after its loss. A template reads such
// keys if they share a prefix with its settings, and must not wait for them.
func comesAndGoes(kv *mvccpb.KeyValue) bool {
	switch keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease) {
	case keylayout.RoleLock, keylayout.RoleTask, keylayout.RoleClaim, keylayout.RoleRecord:
		return true
	}
	return IsConfirmation(kv)
}

// IsConfirmation reports whether a person confirms with a key that the keys below it are gone. It
// is the empty key of a folder, which gives no variable and no file, and has a lease, so that it
// goes by itself. Only its write counts: in a backup, the key confirms nothing.
func IsConfirmation(kv *mvccpb.KeyValue) bool {
	return kv.Lease != 0 && len(kv.Value) == 0 && strings.HasSuffix(string(kv.Key), "/")
}

// Group is one range that was read.
type Group struct {
	follow.Range
	All  []*mvccpb.KeyValue // sorted
	Used []*mvccpb.KeyValue // those that can be in a file or a variable
}

// within returns those of the sorted keys that are in a range.
func within(keys []Key, r follow.Range) []Key {
	if r.To != "" {
		to, _ := slices.BinarySearchFunc(keys, Key{Name: r.To}, ByName)
		keys = keys[:to]
	}
	from, _ := slices.BinarySearchFunc(keys, Key{Name: r.From}, ByName)
	return keys[from:]
}

// compare returns the keys of an origin that the group lacks, and the revision at which the newest
// of the others was created.
func (g Group) compare(origin []Key) (missing []Key, newestLeft int64) {
	rest := g.All
	for _, key := range within(origin, g.Range) {
		for len(rest) > 0 && string(rest[0].Key) < key.Name {
			rest = rest[1:]
		}
		found := len(rest) > 0 && string(rest[0].Key) == key.Name
		switch {
		case found && rest[0].CreateRevision == key.Created:
			newestLeft = max(newestLeft, key.Created)
		case !found:
			missing = append(missing, key)
		}
	}
	return g.withoutReplaced(missing), newestLeft
}

// withoutReplaced drops the keys of instances whose service has a live one. Instances may come back
// under other names, so any of them stands for all. Other keys with a lease stand for no other.
func (g Group) withoutReplaced(missing []Key) []Key {
	if len(missing) == 0 {
		return nil
	}
	live := map[string]bool{} // services
	for _, kv := range g.Used {
		if in, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease); ok {
			live[in.Service] = live[in.Service] || kv.Lease != 0
		}
	}
	return slices.DeleteFunc(missing, func(key Key) bool {
		for i := range key.Name {
			if key.Leased && key.Name[i] == '/' && live[key.Name[:i]] {
				return true
			}
		}
		return false
	})
}

func (g Group) hasLeased() bool {
	return slices.ContainsFunc(g.Used, func(kv *mvccpb.KeyValue) bool {
		return kv.Lease != 0 && !IsConfirmation(kv)
	})
}

// Vanished returns the sorted names of the keys that are gone without a proof of their deletion.
// The groups were read at now.
func (o Origin) Vanished(groups []Group, now follow.Position, past History) ([]string, error) {
	var names []string
	var newestLeft int64
	missing := make([][]Key, len(groups))
	for i, g := range groups {
		var newest int64
		missing[i], newest = g.compare(o.Keys)
		newestLeft = max(newestLeft, newest)
	}
	for i, gone := range missing {
		if len(gone) == 0 {
			continue
		}
		var created map[string]int64
		var err error
		revision := o.At.Revision
		for _, key := range gone {
			revision = max(revision, key.Created)
		}
		if o.At.Revision > 0 && revision <= now.Revision {
			all := follow.Range{From: gone[0].Name, To: follow.Key(gone[len(gone)-1].Name).To}
			created, err = past(all, revision)
		}
		compacted := errors.Is(err, rpctypes.ErrCompacted)
		if err != nil && !compacted {
			return nil, fmt.Errorf("find out why the key %q is gone: %w", gone[0].Name, err)
		}
		hidden := compacted && o.At.Cluster == now.Cluster
		steady := o.TrustsRevision && newestLeft > 0 && !mayBeRaised(o.At.Revision, now.Revision)
		leasesLive := groups[i].hasLeased()
		for _, key := range gone {
			switch {
			case key.Created == 0:
			case created[key.Name] == key.Created:
				continue
			case hidden && (steady || key.Created <= newestLeft):
				continue
			case hidden && key.Leased && leasesLive: // keys with a TTL come and go between two runs
				continue
			}
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// maxNamedKeys bounds the keys in a message.
const maxNamedKeys = 3

// Describe says which keys have vanished.
func Describe(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxNamedKeys)] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	list := strings.Join(quoted, ", ")
	if rest := len(names) - len(quoted); rest > 0 {
		list += " and " + words.Counted(int64(rest), "more key")
	}
	return fmt.Sprintf("the cluster lacks %s, and shows no deletion. It may be a restored, "+
		"an emptied or a wrong one", list)
}
