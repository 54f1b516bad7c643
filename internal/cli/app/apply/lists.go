package apply

import (
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/cli/app/apply/settings"
	"github.com/cairn-kv/cairn/internal/programs/keylist"
)

// This file keeps the lists of --expand whole. A name that has no text, such as null or [], becomes
// the empty key of a folder: origins/. Readers skip such a key, and with it "cairn run" can tell
// an empty list from a missing one.

// list is a list of a file. null and the empty text count as an empty one.
type list struct {
	entry
	items int
}

// lists has each list of a source.
type lists struct {
	byStart map[string]list // of the keys of its items: hosts/, or hosts[ as Spring writes them
}

// add keeps the longer of two lists with one start.
func (ls *lists) add(start string, l list) {
	if ls.byStart == nil {
		ls.byStart = map[string]list{}
	}
	if l.items >= ls.byStart[start].items {
		ls.byStart[start] = l
	}
}

func (r *sourceReader) addSetting(e entry, dir string, s settings.Setting) error {
	e.key, e.value, e.line = r.prefix+dir+s.Name, s.Value, s.Line
	switch {
	case s.Kind == settings.Text:
		if s.Value == "" { // as in YAML, when all items are commented out
			r.lists.add(e.key+"/", list{e, 0})
		}
		return r.add(e)
	case e.key == "": // no key can stand for a list at the top of the whole store
		return nil
	case s.Name == "" && s.Items == 0 && dir == "": // a failed step prints [], which gives no keys
		return nil
	case s.Name == "":
		e.key = strings.TrimSuffix(e.key, "/")
	}
	r.lists.add(e.key+"/", list{e, s.Items})
	if s.Items > 0 {
		return spend(&r.keyBytes, len(e.key)+entryBytes)
	}
	e.key += "/"
	return r.add(e)
}

// addEmptyItems closes the gaps that items such as {} would leave in the numbers of a list. The
// entries are sorted before and after it.
func (r *sourceReader) addEmptyItems() error {
	sorted := r.entries
	for start, l := range r.lists.byStart {
		for number := range l.items {
			item := start + strconv.Itoa(number)
			_, isText := sorted.search(item)
			next, _ := sorted.search(item + "/")
			isFolder := next < len(sorted) && strings.HasPrefix(sorted[next].key, item+"/")
			if isText || isFolder || r.lists.byStart[item+"/"].items > 0 {
				continue
			}
			l.key = item + "/"
			if err := r.add(l.entry); err != nil {
				return err
			}
		}
	}
	if len(r.entries) > len(sorted) {
		r.entries.sort()
	}
	return nil
}

// addListsInNames finds the lists that the names of settings spell out, such as hosts[0].
func (r *sourceReader) addListsInNames() {
	members := map[string]keylist.Members{}
	for _, e := range r.entries {
		for l := range keylist.Levels(e.key[len(r.prefix):]) {
			if e.line == 0 || !strings.HasSuffix(l.Parent, "[") {
				continue
			}
			start := e.key[:len(r.prefix)+len(l.Parent)]
			if members[start] == nil {
				members[start] = keylist.Members{}
			}
			members[start][l.Number] = true
		}
	}
	for start, numbers := range members {
		if items, isAll := numbers.List(); isAll {
			r.lists.add(start, list{items: items})
		}
	}
}
