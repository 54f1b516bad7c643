package manifest

import (
	"reflect"
	"strings"
)

const mask = "***"

// Masked returns the object, and a Secret without its values.
func (o Object) Masked() Object { return o.maskedBeside(nil, "") }

// maskedBeside adds a suffix to the mask of each value that differs in another version.
// Annotations are masked, too: kubectl apply and other tools copy the whole Secret into one.
func (o Object) maskedBeside(other Object, suffix string) Object {
	if o["kind"] != "Secret" {
		return o
	}
	o = o.clone()
	for _, path := range [][]string{{"data"}, {"stringData"}, {"metadata", "annotations"}, nil} {
		values := o.Map(path...)
		for name, value := range values {
			if path == nil && !strings.HasPrefix(name, unknownPrefix) {
				continue
			}
			values[name] = mask
			otherValue, inBoth := other.Map(path...)[name]
			if inBoth && !reflect.DeepEqual(value, otherValue) {
				values[name] = mask + suffix
			}
		}
	}
	return o
}
