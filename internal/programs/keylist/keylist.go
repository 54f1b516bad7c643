// Package keylist says what a list is among keys, which have no types. A list is a name with the
// numbers from 0 on below it, without a gap: hosts/0 and hosts/1, or hosts[0] as Spring writes it.
package keylist

import (
	"iter"
	"strconv"
	"strings"
)

// Named stands for a member that has a name, where an item has its number.
const Named = -1

// maxLevels bounds the levels of a key that can be lists. "cairn apply" writes no more.
const maxLevels = 128

// Level is one step of a key, from a name to one of its members.
type Level struct {
	Parent string // the key before the member, with the separator: hosts/ or hosts[
	Member string // up to the next separator: 0, 0] or host
	Number int    // of the item, or Named
}

// Levels yields those of a key, from the top.
func Levels(key string) iter.Seq[Level] {
	return func(yield func(Level) bool) {
		separator := byte('/')
		for start, level := 0, 0; start < len(key) && level < maxLevels; level++ {
			member := key[start:]
			if end := strings.IndexAny(member, "/.["); end >= 0 {
				member = member[:end]
			}
			end := start + len(member)
			l := Level{key[:start], member, itemNumber(separator, member)}
			if !yield(l) || end == len(key) {
				return
			}
			separator, start = key[end], end+1
		}
	}
}

func itemNumber(separator byte, member string) int {
	digits, isClosed := strings.CutSuffix(member, "]")
	number, err := strconv.Atoi(digits)
	switch {
	case err != nil || number < 0 || strconv.Itoa(number) != digits:
		return Named
	case separator == '/' && !isClosed, separator == '[' && isClosed:
		return number
	}
	return Named // such as server.1 of ZooKeeper
}

// Members has the numbers of all members of one name.
type Members map[int]bool

// List returns how many of the members are the items of a list, and whether there are no others.
// Of ports/0 and ports/443, only the first is an item.
func (m Members) List() (items int, isAll bool) {
	for m[items] {
		items++
	}
	return items, items == len(m)
}
