// Package loss tells a deletion from a loss. A key may be gone, or have another value, because
// somebody has changed it, or because the cluster is a restored, an emptied or a wrong one. Only a
// change may reach a file or a program.
//
// A reader keeps an Origin, and calls Origin.Check with each newer reading. Check is pure: it asks
// the cluster only through a History. docs/decisions/loss.md has the reasons.
package loss

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Key is a key from which a file or a variable was made. A zero says that a fact is not known.
type Key struct {
	Name     string
	Created  int64
	Modified int64
	Sum      string // of the value, as the cluster has it
	Instance bool   // of a service, with a lease
}

// ByName is the order of the keys of an Origin.
func ByName(a, b Key) int { return strings.Compare(a.Name, b.Name) }

// SumOf returns Key.Sum for a value.
func SumOf(value []byte) string {
	sum := sha256.Sum256(value)
	return hex.EncodeToString(sum[:16])
}

// Origin lists the keys from which something was made.
type Origin struct {
	At   follow.Position // where they were read
	Keys []Key           // sorted
	// Whole has the ranges that had no other settings. Only there can a key count as one that a
	// restore has brought back.
	Whole []follow.Range
	// Noticed is where Check has first found the present loss. Without the ID of a history, only
	// this tells a later write from one in the backup. So a reader stores it with the rest.
	Noticed follow.Position
}

// Group is one range that was read.
type Group struct {
	follow.Range
	All     []*mvccpb.KeyValue // sorted. It must have the confirmations
	Used    []*mvccpb.KeyValue // those that can be in a file or a variable
	Service bool               // Used has only the instances of a service
}

// OriginOf returns the origin of what is made from some groups.
func OriginOf(groups []Group, at follow.Position) Origin {
	o := Origin{At: at, Keys: KeysOf(groups)}
	for _, g := range groups {
		if !g.Service {
			o.Whole = append(o.Whole, g.Range)
		}
	}
	slices.SortFunc(o.Whole, func(a, b follow.Range) int {
		return slices.Compare([]string{a.From, a.To}, []string{b.From, b.To})
	})
	o.Whole = slices.Compact(o.Whole)
	return o
}

// KeysOf returns Origin.Keys.
func KeysOf(groups []Group) (keys []Key) {
	for _, g := range groups {
		for _, kv := range g.lasting() {
			keys = append(keys, Key{Name: string(kv.Key), Created: kv.CreateRevision,
				Modified: kv.ModRevision, Sum: SumOf(kv.Value), Instance: g.isInstance(kv)})
		}
	}
	slices.SortStableFunc(keys, ByName)
	return slices.CompactFunc(keys, func(a, b Key) bool { return a.Name == b.Name })
}

// Forget takes out the keys whose deletion a follower has seen. That is a proof also with etcd, and
// also while other keys are lost.
func (o Origin) Forget(deleted func(name string) bool) Origin {
	o.Keys = slices.DeleteFunc(slices.Clone(o.Keys),
		func(key Key) bool { return deleted(key.Name) })
	return o
}

func (g Group) isInstance(kv *mvccpb.KeyValue) bool {
	return kv.Lease != 0 && (g.Service ||
		keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease) == keylayout.RoleInstance)
}

// lasting returns the used keys without those that nobody would write again after their loss. A
// template reads such keys if they share a prefix with its settings, and must not wait for them.
func (g Group) lasting() []*mvccpb.KeyValue {
	queues := keylayout.Queues{}
	for _, kv := range g.All {
		queues.Note(string(kv.Key), kv.Lease)
	}
	return slices.DeleteFunc(slices.Clone(g.Used), func(kv *mvccpb.KeyValue) bool {
		switch queues.RoleOf(string(kv.Key), string(kv.Value), kv.Lease) {
		case keylayout.RoleLock, keylayout.RoleTask, keylayout.RoleClaim, keylayout.RoleRecord,
			keylayout.RoleJob:
			return true
		}
		return IsConfirmation(kv)
	})
}

// IsConfirmation reports whether a person confirms with a key that the keys below it are right. It
// is the empty key of a folder, which gives no variable and no file, and has a lease, so that it
// goes by itself. In a backup, the key confirms nothing.
func IsConfirmation(kv *mvccpb.KeyValue) bool {
	return kv.Lease != 0 && len(kv.Value) == 0 && strings.HasSuffix(string(kv.Key), "/")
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
