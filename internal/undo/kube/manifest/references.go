package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

type fieldVisitor = func(parent map[string]any, name, path string)

// tyingAnnotations name a UID, or state that a volume has the UID of its claim.
var tyingAnnotations = []string{"kubernetes.io/service-account.uid",
	"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller"}

// referenceName matches the usual names of the fields that point to another object.
var referenceName = regexp.MustCompile(`(^r|R)ef(erence)?s?$`)

// eachTieToUID visits the fields that hold only while other objects keep their UIDs. With them,
// Kubernetes would collect a copy, or release its volume and delete the data.
func (o Object) eachTieToUID(visit fieldVisitor) {
	visit(o.Map("metadata"), "ownerReferences", "metadata.ownerReferences")
	for _, name := range tyingAnnotations {
		visit(o.Map("metadata", "annotations"), name, "metadata.annotations."+name)
	}
	eachReference(o.Map(), nil, false, visit)
}

func eachReference(value any, steps []string, isReference bool, visit fieldVisitor) {
	switch value := value.(type) {
	case map[string]any:
		namesObject := value["name"] != nil && (value["kind"] != nil || value["namespace"] != nil)
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if isReference && namesObject && (name == "uid" || name == "resourceVersion") {
				visit(value, name, strings.Join(append(steps, name), "."))
			} else {
				eachReference(value[name], append(steps, name),
					referenceName.MatchString(name), visit)
			}
		}
	case []any:
		for i, item := range value {
			eachReference(item, append(steps, fmt.Sprint(i)), isReference, visit)
		}
	}
}
