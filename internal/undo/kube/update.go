package kube

import (
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// UpdateRules say what the API server does on an update of a kind, beyond what it does for all
// kinds. A path has the names of JSON, with dots between them.
type UpdateRules struct {
	// Assigned has the fields of the spec that get their value once, and keep it in each update.
	Assigned []string
	// Shared is a field that people and controllers both write. It goes back, whoever has it now.
	Shared     string
	Generation GenerationRule
	Counter    Counter
	Dependent  DependentStatus
	// Limits has the changes that cannot be taken back. A field that can never change needs none.
	Limits []Limit
}

// GenerationRule says which changes raise the generation.
type GenerationRule uint8

// The rules.
const (
	CountsContent GenerationRule = iota // all but the metadata and the status
	CountsAnnotationsToo
	CountsNothing
)

// Counter is an annotation that counts the changes of a field.
type Counter struct {
	Annotation string
	Path       string
}

// DependentStatus is a part of the status that only some specs can have.
type DependentStatus struct {
	Path      string
	IsAllowed func(Fields) bool
}

// Fields returns the JSON value that an object has at a path, or nil.
type Fields func(path string) any

// Limit is a field that the API server does not let change freely.
type Limit struct {
	Path    string
	Refuses func(next, live Fields) bool
}

func (l Limit) while(holds func(next, live Fields) bool) Limit {
	return Limit{l.Path, func(next, live Fields) bool {
		return holds(next, live) && l.Refuses(next, live)
	}}
}

func limitOf(path string, refuses func(next, live any) bool) Limit {
	return Limit{path, func(next, live Fields) bool { return refuses(next(path), live(path)) }}
}

func isSet(value any) bool { return value != nil && value != false }

func fixed(path string) Limit {
	return limitOf(path, func(next, live any) bool { return !reflect.DeepEqual(next, live) })
}

func fixedOnceSet(path string) Limit {
	return fixed(path).while(func(_, live Fields) bool { return isSet(live(path)) })
}

func fixedWhileSet(path string) Limit {
	return fixedOnceSet(path).while(func(next, _ Fields) bool { return isSet(next(path)) })
}

func staysSet(path string) Limit {
	return limitOf(path, func(next, live any) bool { return isSet(live) && !isSet(next) })
}

func onlyGrows(path string) Limit {
	return limitOf(path, func(next, live any) bool { return lengthOf(next) < lengthOf(live) })
}

func onlyShrinks(path string) Limit {
	return limitOf(path, func(next, live any) bool { return lengthOf(next) > lengthOf(live) })
}

func lengthOf(value any) int {
	items, _ := value.([]any)
	return len(items)
}

// staysAbove lets a quantity fall only to a value above another one.
func staysAbove(path, floor string) Limit {
	return Limit{path, func(next, live Fields) bool {
		wanted := quantityOf(next(path))
		return wanted < quantityOf(live(path)) && wanted <= quantityOf(live(floor))
	}}
}

var quantityForm = regexp.MustCompile(`^(.*?)(?:([mkKMGTPE])(i)?)?$`)

// quantityOf reads a text such as "10Gi". It returns 0 for anything else.
func quantityOf(value any) float64 {
	text, _ := value.(string)
	parts := quantityForm.FindStringSubmatch(text)
	if parts == nil {
		return 0
	}
	number, _ := strconv.ParseFloat(parts[1], 64)
	switch unit := parts[2]; {
	case unit == "":
		return number
	case unit == "m":
		return number / 1000
	case parts[3] == "i":
		return number * math.Pow(1024, float64(1+strings.Index("KMGTPE", unit)))
	default:
		return number * math.Pow(1000, float64(1+strings.Index("kMGTPE", unit)))
	}
}

func isLoadBalancer(service Fields) bool { return service("spec.type") == "LoadBalancer" }

func staysLoadBalancer(next, live Fields) bool {
	return isLoadBalancer(next) && isLoadBalancer(live)
}

func hasAttributesClass(_, claim Fields) bool {
	return isSet(claim("status.currentVolumeAttributesClassName"))
}

func mayHaveStarted(_, job Fields) bool {
	return !isSet(job("spec.suspend")) || isSet(job("status.startTime"))
}
