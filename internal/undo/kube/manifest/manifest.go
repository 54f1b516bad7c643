// Package manifest shows a value that an API server of Kubernetes has stored as kubectl shows the
// object. A generated table has the fields of the built-in kinds, so no code of Kubernetes is
// imported.
package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// Object is the JSON form of an object. A field that the table lacks has a name such as
// "(unknown field 7)". No method changes its receiver.
type Object map[string]any

const (
	unknownPrefix = "(unknown "
	unknownKind   = unknownPrefix + "kind)"
)

// These are the errors of Decode.
var (
	ErrNoObject  = errors.New("no object of Kubernetes")
	ErrEncrypted = errors.New("encrypted by Kubernetes")
	ErrDamaged   = errors.New("damaged, or in an encoding that cairn does not know")
)

// Decode reads protobuf, JSON and CBOR, also if they are compressed.
func Decode(value []byte) (Object, error) {
	if form := kube.FormOf(value); form.Encrypted() {
		return nil, fmt.Errorf("%w, %s, with the key %s", ErrEncrypted,
			words.Size(int64(len(value))), words.Shown(strings.TrimSuffix(string(form), ":")))
	}
	plain := kube.Expand(value)
	if envelope, ok := bytes.CutPrefix(plain, []byte("k8s\x00")); ok {
		return decodeEnvelope(envelope)
	}
	if !kube.IsStored(value) {
		return nil, ErrNoObject
	}
	tree, _ := parseJSON(plain)
	object, _ := tree.(map[string]any)
	if object["kind"] == nil {
		return nil, ErrDamaged
	}
	return object, nil
}

// parseJSON keeps all digits of each number.
func parseJSON(text []byte) (tree any, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&tree)
	return tree, err == nil && len(bytes.TrimSpace(text[decoder.InputOffset():])) == 0
}

// JSON returns the object in one line.
func (o Object) JSON() []byte {
	text, _ := json.Marshal(o) // it has only the types of JSON
	return text
}

// Map returns the fields at a path, or nil.
func (o Object) Map(path ...string) map[string]any {
	for _, name := range path {
		o, _ = o[name].(map[string]any)
	}
	return o
}

// clone returns a deep copy.
func (o Object) clone() Object { return cloneValue(map[string]any(o)).(map[string]any) }

func cloneValue(value any) any {
	switch value := value.(type) {
	case map[string]any:
		fields := maps.Clone(value)
		for name, inner := range fields {
			fields[name] = cloneValue(inner)
		}
		return fields
	case []any:
		items := slices.Clone(value)
		for i, inner := range items {
			items[i] = cloneValue(inner)
		}
		return items
	}
	return value
}

// Brief returns the object without managedFields.
func (o Object) Brief() Object {
	o = o.clone()
	delete(o.Map("metadata"), "managedFields")
	return o
}

// Unknown returns the paths of the fields that the table lacks.
func (o Object) Unknown() (paths []string) {
	eachUnknown(o.Map(), nil, func(_ map[string]any, _, path string) {
		paths = append(paths, path)
	})
	return paths
}

func eachUnknown(value any, path []string, visit func(parent map[string]any, name, path string)) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if strings.HasPrefix(name, unknownPrefix) {
				visit(value, name, strings.Join(append(path, name), "."))
			} else {
				eachUnknown(value[name], append(path, name), visit)
			}
		}
	case []any:
		for i, item := range value {
			eachUnknown(item, append(path, fmt.Sprint(i)), visit)
		}
	}
}
