package limits

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Set is the table of rules at one moment. It never changes, and any number of goroutines may use
// it. A nil Set has no rules.
type Set struct {
	users    []*Rule  // in the order of names
	prefixes []prefix // in the order of prefixes
	quotas   int      // number of prefixes with a quota
	sum      digest.Sum
}

// prefix is a rule for a prefix.
type prefix struct {
	*Rule
	text   string
	keys   wire.Range
	parent int // position of the longest other prefix that this one begins with, or -1
	depth  int
}

// newSet returns a set of rules, or nil if there are none. The rules may be in any order.
func newSet(rules []*Rule) (*Set, error) {
	if len(rules) == 0 {
		return nil, nil
	}
	if len(rules) > MaxRules {
		return nil, fmt.Errorf("there are %d limits already", MaxRules)
	}
	s := &Set{}
	var record []byte
	for _, r := range rules {
		record = r.Append(record[:0])
		s.sum += digest.Sum('q').Text(wire.BytesString(record))
		if r.Kind == User {
			s.users = append(s.users, r)
			continue
		}
		s.prefixes = append(s.prefixes, prefix{Rule: r, text: string(r.Name), keys: r.Range(),
			parent: -1})
		if r.Quota() {
			s.quotas++
		}
	}
	slices.SortFunc(s.users, func(a, b *Rule) int {
		return strings.Compare(string(a.Name), string(b.Name))
	})
	slices.SortFunc(s.prefixes, func(a, b prefix) int { return strings.Compare(a.text, b.text) })
	for i := range s.prefixes {
		p := &s.prefixes[i]
		if p.parent = s.above(i-1, p.text); p.parent >= 0 {
			p.depth = s.prefixes[p.parent].depth + 1
		}
		if p.depth >= MaxDepth {
			return nil,
				fmt.Errorf("a key may be below %d limited prefixes at most: %q would be one more",
					MaxDepth, p.text)
		}
	}
	return s, nil
}

// above returns the position of the longest prefix that key begins with, among those up to position
// i, or -1. i must be the last prefix that is not greater than key. Then it is enough to follow the
// parents, because all prefixes of key lie on this path.
func (s *Set) above(i int, key string) int {
	for i >= 0 && !strings.HasPrefix(key, s.prefixes[i].text) {
		i = s.prefixes[i].parent
	}
	return i
}

// Len returns the number of rules.
func (s *Set) Len() int {
	if s == nil {
		return 0
	}
	return len(s.users) + len(s.prefixes)
}

// Quotas reports whether any prefix has a quota.
func (s *Set) Quotas() bool { return s != nil && s.quotas > 0 }

// All returns all rules: first those of users, then those of prefixes, each in order.
func (s *Set) All() iter.Seq[*Rule] {
	return func(yield func(*Rule) bool) {
		if s == nil {
			return
		}
		for _, r := range s.users {
			if !yield(r) {
				return
			}
		}
		for i := range s.prefixes {
			if !yield(s.prefixes[i].Rule) {
				return
			}
		}
	}
}

// User returns the rule of a user, or nil.
func (s *Set) User(name string) *Rule {
	i := sort.Search(len(s.users), func(i int) bool { return string(s.users[i].Name) >= name })
	if i < len(s.users) && string(s.users[i].Name) == name {
		return s.users[i]
	}
	return nil
}

// Covering calls fn for the rule of each prefix that key begins with, the longest first. There are
// at most MaxDepth of them.
func (s *Set) Covering(key string, fn func(*Rule)) {
	i := sort.Search(len(s.prefixes), func(i int) bool { return s.prefixes[i].text > key }) - 1
	for i = s.above(i, key); i >= 0; i = s.prefixes[i].parent {
		fn(s.prefixes[i].Rule)
	}
}

// Touching calls fn for the rule of each prefix that a key in r can begin with.
func (s *Set) Touching(r wire.Range, fn func(*Rule)) {
	if key, ok := r.Single(); ok {
		s.Covering(key, fn)
		return
	}
	if r.Empty() {
		return
	}
	i := sort.Search(len(s.prefixes), func(i int) bool { return s.prefixes[i].text >= r.Lo })
	for j := i; j < len(s.prefixes) && (r.Hi == "" || s.prefixes[j].text < r.Hi); j++ {
		fn(s.prefixes[j].Rule)
	}
	// A prefix before the start of the range can only contain keys of the range if the start begins
	// with it.
	for j := s.above(i-1, r.Lo); j >= 0; j = s.prefixes[j].parent {
		fn(s.prefixes[j].Rule)
	}
}
