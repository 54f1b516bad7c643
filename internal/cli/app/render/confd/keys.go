package confd

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"text/template"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Pair is a key with its value, as templates see it.
type Pair struct {
	Key   string
	Value string
}

// Pairs is the result of gets.
type Pairs []Pair

// Len is for templates that call it.
func (p Pairs) Len() int { return len(p) }

// keySet has the keys of one resource, without its prefix. No function looks at more keys than
// those below its argument, so nested loops cost as much as their output.
type keySet struct {
	prefix string
	roots  []string // the keys of the resource, with the prefix
	pairs  []Pair   // sorted
	// folders has the empty keys that end with a slash. "cairn apply" writes one for null and for
	// an empty list, and Consul for each folder. They are no values.
	folders []Pair   // sorted
	denied  []string // keys of the resource that the user may not read
	bare    []string // those of roots whose keys have no slash at their start in the cluster
}

func (r *Resource) readKeys(ctx context.Context, source Source) (*keySet, error) {
	s := &keySet{prefix: r.prefix, roots: r.Keys}
	for _, root := range r.Keys {
		found, err := readTree(ctx, source, root, r.bare[root])
		if err != nil {
			return nil, err
		}
		kvs := found.kvs
		if found.isBare {
			s.bare = append(s.bare, root)
		}
		if found.rootDenied {
			s.denied = append(s.denied, s.nameOf(root))
		}
		s.pairs = slices.Grow(s.pairs, len(kvs))
		for _, kv := range kvs {
			p := Pair{s.nameOf(found.keyOf(kv)), string(kv.Value)}
			if p.Value == "" && bytes.HasSuffix(kv.Key, []byte("/")) {
				s.folders = append(s.folders, p)
			} else {
				s.pairs = append(s.pairs, p)
			}
		}
	}
	byKey := func(a, b Pair) int { return strings.Compare(a.Key, b.Key) }
	slices.SortFunc(s.folders, byKey)
	slices.SortStableFunc(s.pairs, byKey)
	s.pairs = slices.CompactFunc(s.pairs, func(a, b Pair) bool { return a.Key == b.Key })
	return s, nil
}

func (s *keySet) nameOf(key string) string {
	return path.Clean("/" + strings.TrimLeft(strings.TrimPrefix(key, s.prefix), "/"))
}

// spelled takes an argument of a template. If the keys have no slash at their start, the template
// needs none. Otherwise it does, as with confd.
func (s *keySet) spelled(key string) string {
	if len(s.bare) > 0 && !strings.HasPrefix(key, "/") {
		return "/" + key
	}
	return key
}

func (s *keySet) functions() template.FuncMap {
	return template.FuncMap{"exists": s.exists, "get": s.get, "gets": s.gets, "getv": s.getv,
		"getvs": s.getvs, "ls": s.ls, "lsdir": s.lsdir, "items": s.items}
}

func (s *keySet) search(key string) (int, bool) {
	return slices.BinarySearchFunc(s.pairs, key, func(p Pair, key string) int {
		return strings.Compare(p.Key, key)
	})
}

func (s *keySet) beginningWith(start string) []Pair {
	from, _ := s.search(start)
	to := from
	for to < len(s.pairs) && strings.HasPrefix(s.pairs[to].Key, start) {
		to++
	}
	return s.pairs[from:to]
}

// exists fails for a key that the user may not read: a default must not stand in for its value.
func (s *keySet) exists(key string) (bool, error) {
	key = s.spelled(key)
	if slices.Contains(s.denied, key) {
		return false, fmt.Errorf("%w: this user may not read the key %q",
			rpctypes.ErrPermissionDenied, path.Join(s.prefix, key))
	}
	_, found := s.search(key)
	return found, nil
}

// missingKeyError has no other text of a template than the key.
type missingKeyError struct {
	error
	key string // as the template gives it
}

func (s *keySet) get(key string) (Pair, error) {
	if i, found := s.search(s.spelled(key)); found {
		return s.pairs[i], nil
	}
	return Pair{}, &missingKeyError{s.whyMissing(s.spelled(key)), key}
}

func (e *missingKeyError) Unwrap() error { return e.error }

func (s *keySet) whyMissing(key string) error {
	if _, err := s.exists(key); err != nil {
		return err
	}
	whole := path.Join(s.prefix, key)
	covers := func(root string) bool {
		return strings.HasPrefix(whole+"/", strings.TrimSuffix(root, "/")+"/")
	}
	switch {
	case key != path.Clean("/"+key):
		return fmt.Errorf("write the key %q as %q", key, path.Clean("/"+key))
	case !slices.ContainsFunc(s.roots, covers):
		return fmt.Errorf("add %q to the keys in the file of conf.d", key)
	case slices.ContainsFunc(s.bare, covers):
		whole = whole[1:]
	}
	return fmt.Errorf("the key %q does not exist", whole)
}

func (s *keySet) getv(key string, fallback ...string) (string, error) {
	if len(fallback) > 0 {
		if found, err := s.exists(key); !found {
			return fallback[0], err
		}
	}
	p, err := s.get(key)
	return p.Value, err
}

func (s *keySet) gets(pattern string) (Pairs, error) {
	pattern = s.spelled(pattern)
	literal := pattern
	if i := strings.IndexAny(pattern, `*?[\`); i >= 0 {
		literal = pattern[:i]
	}
	if _, err := path.Match(pattern, ""); err != nil {
		return nil, fmt.Errorf("%w: %q", err, pattern)
	}
	if _, err := s.exists(pattern); err != nil {
		return nil, err
	}
	matches := Pairs{}
	for _, p := range s.beginningWith(literal) {
		if ok, _ := path.Match(pattern, p.Key); ok {
			matches = append(matches, p)
		}
	}
	return matches, nil
}

// getvs sorts by value, and not by key.
func (s *keySet) getvs(pattern string) ([]string, error) {
	matches, err := s.gets(pattern)
	values := make([]string, len(matches))
	for i, p := range matches {
		values[i] = p.Value
	}
	slices.Sort(values)
	return values, err
}

// ls returns the names of the keys and folders in a folder, and its own name if it is a key. For
// "/", confd leaves out the folders.
func (s *keySet) ls(dir string) []string {
	dir = s.spelled(dir)
	names, clean := []string{}, path.Clean(dir)
	if _, found := s.search(dir); found {
		names = append(names, path.Base(dir))
	}
	for _, p := range s.beginningWith(strings.TrimSuffix(clean, "/") + "/") {
		if p.Key == dir || (clean == "/" && path.Dir(p.Key) != "/") {
			continue
		}
		name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(p.Key, dir), "/"), "/")
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// lsdir returns the names of the folders in a folder. For "/", confd finds none.
func (s *keySet) lsdir(dir string) []string {
	dir = s.spelled(dir)
	names, start := []string{}, path.Clean(dir)+"/"
	for _, p := range s.beginningWith(start) {
		name, _, isFolder := strings.Cut(p.Key[len(start):], "/")
		if isFolder && strings.HasPrefix(p.Key, dir) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
