package manifest

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

//go:generate go run ./gentable

//go:embed fields.txt
var tableText string

// The mode of a field says how JSON shows it. With the mode "set", it appears if it is stored.
const (
	modeOmit   = "omit"   // not with its zero value
	modeNull   = "null"   // as null if it is not stored
	modeInline = "inline" // its fields appear in its place
	modeWhole  = "whole"  // it appears in the place of its message
)

type fieldSchema struct {
	name     string
	mode     string
	kind     string // a scalar of protobuf, or a message
	repeated bool
	isMap    bool // from strings to values of the kind
}

type messageSchema map[protowire.Number]fieldSchema

// schemas has the messages by names such as "apps.v1.Deployment".
var schemas = sync.OnceValue(func() map[string]messageSchema {
	all := map[string]messageSchema{}
	var current messageSchema
	for line := range strings.Lines(tableText) {
		columns := strings.Fields(line)
		switch line[0] {
		case '#':
		case '\t':
			number, _ := strconv.Atoi(columns[0]) // the generator has printed a number
			kind := columns[3]
			current[protowire.Number(number)] = fieldSchema{name: columns[1], mode: columns[2],
				kind: strings.TrimLeft(kind, "[]{}"), repeated: kind[0] == '[',
				isMap: kind[0] == '{'}
		default:
			current = messageSchema{}
			all[columns[0]] = current
		}
	}
	return all
})

// schemaOf returns nil for an unknown kind.
func schemaOf(apiVersion, kind string) messageSchema {
	group, version, hasGroup := strings.Cut(apiVersion, "/")
	pkg, domain, _ := strings.Cut(group, ".")
	switch {
	case !hasGroup:
		pkg, version = "core", apiVersion
	case domain != "" && !strings.HasSuffix(group, ".k8s.io"): // such as apps.openshift.io
		return nil
	case pkg == "internal":
		pkg = "apiserverinternal"
	}
	if schema := schemas()[pkg+"."+version+"."+kind]; schema != nil {
		return schema
	}
	return schemas()["meta.v1."+kind]
}

// HasStatus reports whether field 3 of a kind in protobuf is its status, and whether that is known.
func HasStatus(apiVersion, kind string) (has, known bool) {
	schema := schemaOf(apiVersion, kind)
	return schema[3].name == "status", schema != nil
}
