package intent

import (
	"bytes"
	"crypto/sha256"
	"reflect"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// This file applies the kube.UpdateRules.

// asUpdate returns what the API server stores if it gets next in the place of live.
func asUpdate(rules kube.UpdateRules, next, live kube.Object) kube.Object {
	for _, name := range rules.Assigned {
		if valueAt(live, "spec", name) != nil {
			next = withPartOf(next, live, "spec", name)
		}
	}
	if d := rules.Dependent; d.Path != "" && !d.IsAllowed(FieldsOf(next)) {
		if FieldsOf(next)(d.Path) != nil {
			next = withPartOf(next, next.Blank(), strings.Split(d.Path, ".")...)
		}
	}
	if count, err := strconv.Atoi(live.Annotation(rules.Counter.Annotation)); err == nil {
		if differ(next, live, rules.Counter.Path) {
			count++
		}
		next = next.WithAnnotation(rules.Counter.Annotation, strconv.Itoa(count))
	}

	generation := live.Generation()
	if generation == 0 {
		return next // the kind has none
	}
	if raisesGeneration(rules.Generation, next, live) {
		generation++
	}
	return next.WithGeneration(generation)
}

func raisesGeneration(rule kube.GenerationRule, next, live kube.Object) bool {
	switch {
	case live.Deleting:
		return true // each controller must notice that the deletion is canceled
	case rule == kube.CountsNothing:
		return false
	case rule == kube.CountsAnnotationsToo && differ(next, live, "metadata.annotations"):
		return true
	}
	return !sameBytesOfContent(next, live)
}

// sameBytesOfContent leaves out the metadata and the status. Equal objects can differ in their
// bytes after an upgrade of Kubernetes.
func sameBytesOfContent(a, b kube.Object) bool {
	content := func(o kube.Object) []byte {
		return withPartOf(o, o.Blank(), "status").WithoutMetadata().Value()
	}
	return bytes.Equal(content(a), content(b))
}

func differ(a, b kube.Object, path string) bool {
	return !reflect.DeepEqual(FieldsOf(a)(path), FieldsOf(b)(path))
}

// withPartOf changes nothing if the bytes of other do not fit.
func withPartOf(o, other kube.Object, names ...string) kube.Object {
	path := manifest.PathOf(o, names...)
	sameLayout := o.APIVersion == other.APIVersion || names[0] == "metadata"
	if path == nil || !sameLayout || o.IsProtobuf() != other.IsProtobuf() {
		return o
	}
	return o.WithPartOf(other, path)
}

// FieldsOf decodes only the parts that the caller asks for, so it works for objects of any size.
func FieldsOf(o kube.Object) kube.Fields {
	return func(path string) any { return valueAt(o, strings.Split(path, ".")...) }
}

// valueAt returns a hash in the place of a part that is larger than MaxDecoded.
func valueAt(o kube.Object, names ...string) any {
	path := manifest.PathOf(o, names...)
	if path == nil {
		return nil
	}
	if part := o.Part(path); len(part) > MaxDecoded {
		return sha256.Sum256(part)
	}
	fields, _ := manifest.Decode(o.Blank().WithPartOf(o, path).Value()) // nil has no fields
	return fields.Map(names[:len(names)-1]...)[names[len(names)-1]]
}
