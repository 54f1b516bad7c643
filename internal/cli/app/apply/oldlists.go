package apply

import (
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/programs/keylist"
)

// This file compares the lists of the files with those in the cluster. Only the files know that a
// name is a list. Somebody else may have written any key below it, such as the password of an item.

// item is the place of a key in a list of the files.
type item struct {
	list   string // its keys begin like this: hosts/ or hosts[
	number int
	rest   string // of the key: "" or /host
}

// itemsOf yields the items that a key is a part of, from the outermost.
func (ls lists) itemsOf(prefix, key string) iter.Seq[item] {
	return func(yield func(item) bool) {
		for l := range keylist.Levels(key[len(prefix):]) {
			start := len(prefix) + len(l.Parent)
			it := item{key[:start], l.Number, key[start+len(l.Member):]}
			_, isList := ls.byStart[it.list]
			// hosts/1.bak and hosts/10.0.0.1 are names of their own.
			isWhole := it.rest == "" || it.rest[0] == '/' || strings.HasSuffix(it.list, "[")
			if isList && l.Number != keylist.Named && isWhole && !yield(it) {
				return
			}
		}
	}
}

// oldLists is what the cluster has in the place of the lists of the files.
type oldLists struct {
	lists
	prefix  string
	lengths map[string]int  // by the start of their keys
	values  map[uint64]bool // the digests of the members of all items
	seed    maphash.Seed

	moved map[item]bool   // the items that get the value of another one; their rest is ""
	kept  map[item]string // a key of the item that the files lack
}

// readOldLists takes the keys of the prefix. Item 10 comes before item 2, so it needs a pass of its
// own. Without lists, it reads nothing.
func readOldLists(ls lists, prefix string, present bulk.KeyStream) (*oldLists, error) {
	old := &oldLists{lists: ls, prefix: prefix, lengths: map[string]int{},
		values: map[uint64]bool{}, seed: maphash.MakeSeed(), moved: map[item]bool{},
		kept: map[item]string{}}
	if len(ls.byStart) == 0 {
		return old, nil
	}
	members := map[string]keylist.Members{}
	for start, l := range ls.byStart {
		members[start] = keylist.Members{}
		for number := range l.items {
			members[start][number] = true
		}
	}
	for kv, err := range present {
		if err != nil {
			return nil, err
		}
		for it := range ls.itemsOf(prefix, string(kv.Key)) {
			members[it.list][it.number] = true
			old.values[old.digest(it, kv.Value)] = true
		}
	}
	for start, numbers := range members {
		old.lengths[start], _ = numbers.List()
	}
	return old, nil
}

func (o *oldLists) digest(it item, value []byte) uint64 {
	return maphash.Comparable(o.seed, [...]string{it.list, it.rest, string(value)})
}

// isCutOff reports whether a key is in an item that continues a shorter list of the files. Only
// such a key goes without --prune.
func (o *oldLists) isCutOff(key string) bool {
	for it := range o.itemsOf(o.prefix, key) {
		if o.byStart[it.list].items <= it.number && it.number < o.lengths[it.list] {
			return true
		}
	}
	return false
}

// note takes what becomes of each key.
func (o *oldLists) note(a action, wanted, now *client.KeyValue) {
	if a != update && a != keepExtra {
		return
	}
	for it := range o.itemsOf(o.prefix, string(now.Key)) {
		whole := item{list: it.list, number: it.number}
		if a == keepExtra {
			o.kept[whole] = string(now.Key)
		} else if o.values[o.digest(it, wanted.Value)] {
			o.moved[whole] = true
		}
	}
}

// inherited returns a key that stays in an item whose place another item seems to take, or "". If
// ann leaves a list of users, bob moves up, and must not get her users/0/admin without a question.
func (o *oldLists) inherited() string {
	maps.DeleteFunc(o.kept, func(it item, _ string) bool { return !o.moved[it] })
	if len(o.kept) == 0 {
		return ""
	}
	return slices.Min(slices.Collect(maps.Values(o.kept)))
}
