package runcmd

import (
	"iter"
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/keylist"
)

// This file lets a later layer replace a list whole. Otherwise a short list would keep the last
// items of a longer one. That needs a name with nothing but items below it, so a lone hosts/1
// overrides one item.

// parentsOf yields the variable's name of each level above a setting, with the number of the item
// that the setting has there, or keylist.Named.
func parentsOf(setting string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		var parent strings.Builder
		for l := range keylist.Levels(setting) {
			if !yield(parent.String(), l.Number) {
				return
			}
			if l.Parent != "" {
				parent.WriteByte('_')
			}
			parent.WriteString(variableName(strings.TrimSuffix(l.Member, "]")))
		}
	}
}

// shape tells what the names of one layer stand for. All names are those of variables.
type shape struct {
	lists map[string]bool // also empty ones
	// nothing has the folders without a key. "cairn apply" writes one for null, and for [].
	nothing map[string]bool
}

func shapeOf(settings []setting, folders []string) shape {
	members := map[string]keylist.Members{}
	note := func(path string) {
		for parent, number := range parentsOf(path) {
			if members[parent] == nil {
				members[parent] = keylist.Members{}
			}
			members[parent][number] = true
		}
	}
	for _, s := range settings {
		note(s.path)
	}
	for _, folder := range folders {
		note(folder)
	}

	sh := shape{lists: map[string]bool{}, nothing: map[string]bool{}}
	for name, numbers := range members {
		_, sh.lists[name] = numbers.List()
	}
	for _, folder := range folders {
		if name := variableName(folder); members[name] == nil {
			sh.lists[name], sh.nothing[name] = true, true
		}
	}
	for _, s := range settings {
		if members[s.name] == nil { // YAML has an empty value where all items are commented out
			sh.lists[s.name] = s.value == ""
		}
	}
	return sh
}

// isReplaced reports whether a later layer takes a setting away. own has the shapes of the
// setting's layer and of those before it, and later has the rest.
func (s setting) isReplaced(own, later []shape) bool {
	for _, sh := range later {
		if sh.nothing[s.name] || (s.value == "" && sh.lists[s.name]) {
			return true
		}
	}
	for parent, number := range parentsOf(s.path) {
		if number != keylist.Named && hasList(own, parent) && hasList(later, parent) {
			return true
		}
	}
	return false
}

func hasList(shapes []shape, name string) bool {
	for _, sh := range shapes {
		if sh.lists[name] {
			return true
		}
	}
	return false
}
