package v2tree

import (
	"iter"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// record is a text that is stored beside the nodes: a user, a role, or another setting. No
// path of a client leads to it. Its changes take indexes, too.
type record struct {
	path  string
	value string
	dir   bool
}

type records = ordered.Set[record]

func newRecords() digest.Tree[record] {
	return digest.NewTree(func(a, b record) bool { return a.path < b.path }, record.digest)
}

func recordKey(path string) []byte { return append([]byte{recordRecord}, path...) }

func (r record) append(b []byte) []byte {
	if r.dir {
		return append(b, 'd')
	}
	return append(append(b, 'v'), r.value...)
}

func parseRecord(path string, b []byte) (record, error) {
	if len(b) == 0 || b[0] != 'd' && b[0] != 'v' {
		return record{}, errMalformed
	}
	return record{path: path, dir: b[0] == 'd', value: string(b[1:])}, nil
}

// SetRecord stores a record. must says whether the record has to exist or must not exist; nil
// allows both. If the condition has a value, the record must have it.
func (t *Tree) SetRecord(b engine.Batch, c Change, must *bool, if_ Condition) error {
	old, there := t.records.Get(record{path: c.Path})
	switch {
	case must != nil && *must != there || if_.Value != "" && !there:
		if there {
			return t.refuse(CodeExists, c.Path)
		}
		return t.refuse(CodeNotFound, c.Path)
	case if_.Value != "" && if_.Value != old.value:
		return t.refuse(CodeTestFailed, "["+if_.Value+" != "+old.value+"]")
	}
	r := record{path: c.Path, dir: c.Dir, value: c.Value}
	t.records.Set(r)
	b.Set(engine.Tree, recordKey(r.path), r.append(nil))
	t.recordsIndex = t.index + 1
	t.Bump(b)
	return nil
}

// DeleteRecord removes a record.
func (t *Tree) DeleteRecord(b engine.Batch, path string) error {
	if _, there := t.records.Delete(record{path: path}); !there {
		return t.refuse(CodeNotFound, path)
	}
	b.Delete(engine.Tree, recordKey(path))
	t.recordsIndex = t.index + 1
	t.Bump(b)
	return nil
}

// Record returns the text of a record. A directory has none.
func (v *View) Record(path string) (value string, ok bool) {
	r, ok := v.records.Get(record{path: path})
	return r.value, ok
}

// Records returns the records whose path begins with prefix, in order.
func (v *View) Records(prefix string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		v.records.Ascend(record{path: prefix}, func(r record) bool {
			return strings.HasPrefix(r.path, prefix) && (r.dir || yield(r.path, r.value))
		})
	}
}
