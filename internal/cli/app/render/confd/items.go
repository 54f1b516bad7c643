package confd

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// items returns the items of a list in their order. No function of confd does: getvs sorts by
// value, and gets and ls put 10 before 2. An item that has keys below it has no Value.
func (s *keySet) items(list string) (Pairs, error) {
	list = s.spelled(list)
	start, folders := strings.TrimSuffix(list, "/")+"/", keySet{pairs: s.folders}
	byNumber := map[int]Pair{}
	for _, p := range slices.Concat(folders.beginningWith(start), s.beginningWith(start)) {
		name, _, isDeeper := strings.Cut(p.Key[len(start):], "/")
		number, err := strconv.Atoi(name)
		_, isKnown := byNumber[number]
		switch {
		case name == "": // the top folder itself
		case err != nil || number < 0 || strconv.Itoa(number) != name:
			return nil, fmt.Errorf("%q is no list: the key %q has no number there", list, p.Key)
		case !isDeeper:
			byNumber[number] = p
		case !isKnown:
			byNumber[number] = Pair{Key: start + name}
		}
	}
	if _, isEmpty := folders.search(list); len(byNumber) == 0 && !isEmpty {
		// A typing mistake must not pass as a list without rules.
		p, err := s.get(list)
		if err == nil && p.Value != "" {
			err = fmt.Errorf("%q is no list, but has one value: use getv", list)
		}
		return Pairs{}, err
	}
	items := Pairs{}
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		items = append(items, byNumber[number])
	}
	return items, nil
}
