package loss

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// This file has the rule without the ID of the history, for rollout.Guard.

const (
	// minRaised is the raise that etcd's manual advises. "cairn restore" goes far beyond it.
	minRaised = 1_000_000_000
	// minLeap is what the clock adds to the revision of "cairn restore" in ten seconds.
	minLeap = 1_000_000
)

// mayBeRaised reports whether a restore may have raised the revision from one to the other.
func mayBeRaised(from, to int64) bool { return to >= minRaised && to-from >= minLeap }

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

// Describe says which keys have vanished.
func Describe(names []string) string {
	return "the cluster lacks " + listOf(names) + ", and shows no deletion. It may be a restored, " +
		"an emptied or a wrong one"
}
