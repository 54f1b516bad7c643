package manifest

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// maxDepth bounds the nesting of messages, and the indentation of YAML.
const maxDepth = 64

// wireField is one field of protobuf.
type wireField struct {
	number  protowire.Number
	isBytes bool
	data    []byte
	integer int64
}

type wireMessage []wireField

func parseWire(data []byte) (fields wireMessage, ok bool) {
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, false
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		f := wireField{number: number, isBytes: true, data: data[tagSize:size]}
		switch wireType {
		case protowire.BytesType:
			f.data, _ = protowire.ConsumeBytes(f.data)
		case protowire.VarintType:
			value, _ := protowire.ConsumeVarint(f.data)
			f = wireField{number: number, integer: int64(value)}
		}
		fields, data = append(fields, f), data[size:]
	}
	return fields, true
}

// get returns the last field with a number, or an empty one.
func (m wireMessage) get(number protowire.Number) wireField {
	found := wireField{isBytes: true}
	for _, f := range m {
		if f.number == number {
			found = f
		}
	}
	return found
}

// text replaces invalid bytes, as the JSON of an API server does.
func (f wireField) text() string { return strings.ToValidUTF8(string(f.data), "\ufffd") }

// unknownSchema has what each stored kind begins with.
var unknownSchema = messageSchema{1: {name: "metadata", kind: "meta.v1.ObjectMeta"}}

func decodeEnvelope(data []byte) (Object, error) {
	envelope, _ := parseWire(data)
	typeMeta, _ := parseWire(envelope.get(1).data)
	apiVersion, kind := typeMeta.get(1).text(), typeMeta.get(2).text()
	body, ok := parseWire(envelope.get(2).data)
	if !ok || apiVersion == "" || kind == "" || envelope.get(2).number == 0 {
		return nil, ErrDamaged
	}
	schema := schemaOf(apiVersion, kind)
	known := schema != nil
	if !known {
		schema = unknownSchema
	}
	object := schema.decode(body, 0)
	object["apiVersion"], object["kind"] = apiVersion, kind
	if !known {
		object[unknownKind] = "cairn does not know the fields of this kind, and shows their numbers"
	}
	return object, nil
}

func (s messageSchema) decode(fields wireMessage, depth int) map[string]any {
	result := map[string]any{}
	for _, schema := range s {
		if schema.mode == modeNull {
			result[schema.name] = nil
		}
	}
	for _, f := range fields {
		schema, known := s[f.number]
		if !known || !schema.store(result, f, depth+1) {
			addGuess(result, fmt.Sprintf("%sfield %d)", unknownPrefix, f.number), f, depth+1)
		}
	}
	return result
}

// store adds a field to its message. It returns false if the field has another type.
func (s fieldSchema) store(message map[string]any, f wireField, depth int) bool {
	var mapKey string
	if s.isMap {
		entry, _ := parseWire(f.data)
		if len(entry) == 0 || len(entry) > 2 {
			return false
		}
		mapKey, f = entry.get(1).text(), entry.get(2)
	}
	value, ok := decodeValue(s.kind, f, depth)
	switch {
	case !ok:
		return false
	case s.isMap:
		entries, _ := message[s.name].(map[string]any)
		if entries == nil {
			entries = map[string]any{}
		}
		entries[mapKey], message[s.name] = value, entries
	case s.repeated:
		items, _ := message[s.name].([]any)
		message[s.name] = append(items, value)
	case s.mode == modeInline:
		inner, _ := value.(map[string]any)
		maps.Copy(message, inner)
	case s.mode != modeOmit || !isZero(value):
		message[s.name] = value
	}
	return true
}

func isZero(value any) bool {
	if fields, ok := value.(map[string]any); ok {
		return len(fields) == 0
	}
	return value == nil || value == "" || value == false || value == int64(0)
}

func decodeValue(kind string, f wireField, depth int) (_ any, ok bool) {
	switch kind {
	case "string":
		return f.text(), f.isBytes
	case "bytes":
		return base64.StdEncoding.EncodeToString(f.data), f.isBytes
	case "bool":
		return f.integer != 0, !f.isBytes
	case "int32", "int64":
		return f.integer, !f.isBytes
	}
	fields, ok := parseWire(f.data)
	if !ok || !f.isBytes || depth > maxDepth {
		return nil, false
	}
	if form, special := jsonForms[kind]; special {
		return form(fields)
	}
	schema := schemas()[kind]
	message := schema.decode(fields, depth)
	if only := schema[1]; only.mode == modeWhole {
		items, _ := message[only.name].([]any)
		return append([]any{}, items...), len(items) == len(fields)
	}
	return message, true
}

// jsonForms has the messages whose Go types write their own JSON.
var jsonForms = map[string]func(wireMessage) (any, bool){
	"meta.v1.Time":         timeForm(time.RFC3339),
	"meta.v1.MicroTime":    timeForm("2006-01-02T15:04:05.000000Z07:00"),
	"meta.v1.FieldsV1":     embeddedForm,
	"runtime.RawExtension": embeddedForm,
	"meta.v1.Duration": func(m wireMessage) (any, bool) {
		return time.Duration(m.get(1).integer).String(), len(m) <= 1
	},
	"api.resource.Quantity": func(m wireMessage) (any, bool) { return m.get(1).text(), len(m) <= 1 },
	"util.intstr.IntOrString": func(m wireMessage) (any, bool) {
		if m.get(1).integer == 0 {
			return m.get(2).integer, len(m) <= 3
		}
		return m.get(3).text(), len(m) <= 3
	},
}

func timeForm(layout string) func(wireMessage) (any, bool) {
	return func(m wireMessage) (any, bool) {
		if len(m) == 0 {
			return nil, true
		}
		return time.Unix(m.get(1).integer, m.get(2).integer).UTC().Format(layout), len(m) <= 2
	}
}

func embeddedForm(m wireMessage) (any, bool) {
	data := m.get(1).data
	if len(data) == 0 || kube.FormOf(data) != kube.Plain { // only whole values are compressed
		return nil, len(data) == 0
	}
	value, ok := parseJSON(kube.Expand(data))
	return value, ok && len(m) == 1
}

// addGuess adds a field without a schema. A second one of the same name makes a list.
func addGuess(message map[string]any, name string, f wireField, depth int) {
	value := guessValue(f, depth)
	switch earlier := message[name].(type) {
	case nil:
		message[name] = value
	case []any:
		message[name] = append(earlier, value)
	default:
		message[name] = []any{earlier, value}
	}
}

// guessValue has to guess, because protobuf writes texts, bytes and messages alike.
func guessValue(f wireField, depth int) any {
	if !f.isBytes {
		return f.integer
	}
	isText := utf8.Valid(f.data)
	if isText && !bytes.ContainsFunc(f.data, unicode.IsControl) {
		return string(f.data)
	}
	if fields, ok := parseWire(f.data); ok && depth <= maxDepth {
		message := map[string]any{}
		for _, inner := range fields {
			addGuess(message, fmt.Sprint("field ", inner.number), inner, depth+1)
		}
		return message
	}
	if isText {
		return string(f.data)
	}
	return "(base64) " + base64.StdEncoding.EncodeToString(f.data)
}
