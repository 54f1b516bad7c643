package render

import (
	"maps"
	"os"
	"slices"

	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// checkFolder is origin.check for the folder of a group, which has the values as they are stored.
func (o *origin) checkFolder(
	root *os.Root, r *record, g loss.Group, now follow.Present, past loss.History,
) error {
	if !o.exists || o.isVersion1 {
		o.complete(r, g, now)
	}
	return o.check([]loss.Group{g}, now, past, func(l loss.Lost) bool {
		return l.Kind != loss.Returned && !existsIn(root, l.Name[len(g.From):])
	})
}

// complete takes from the record what an earlier release has not stored in the origin.
func (o *origin) complete(r *record, g loss.Group, now follow.Present) {
	if !o.exists {
		o.Keys = nil
		for _, path := range slices.Sorted(maps.Keys(r.sums)) {
			if r.sums[path] != folderMark {
				o.Keys = append(o.Keys, loss.Key{Name: g.From + path})
			}
		}
		return
	}
	// Without a restore, a file can only differ from its key because its write has failed.
	restored := len(now.Forks) > 0 || o.At.IsGone(now.Position)
	for i := range o.Keys {
		key := &o.Keys[i]
		key.Instance = false // a folder has only settings
		found := follow.Key(key.Name).Of(g.Used)
		if !restored || key.Sum != "" || len(found) == 0 || secrets.IsEncrypted(found[0].Value) {
			continue
		}
		written, isOurs := r.sums[key.Name[len(g.From):]]
		if isOurs && written != checksum(found[0].Value) {
			key.Sum = written // it stands for any other value
		}
	}
}
