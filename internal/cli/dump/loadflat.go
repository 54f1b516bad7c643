package dump

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file reads the flat form {"KEY": "VALUE", ...}, which many other tools write.

// jsonField is a field of an object, as it is written.
type jsonField struct {
	name string
	raw  json.RawMessage
}

func (f jsonField) isNested() bool { return f.raw[0] == '{' || f.raw[0] == '[' }

func hasField(fields []jsonField, name string) bool {
	return slices.ContainsFunc(fields, func(f jsonField) bool {
		return strings.EqualFold(f.name, name)
	})
}

// isFlat reports whether the names of an object are keys.
func isFlat(fields []jsonField) bool {
	switch {
	case len(fields) == 0, hasField(fields, "key"), hasField(fields, "value"):
		return false // a record, which may be damaged
	case hasField(fields, "error") && (len(fields) == 1 || hasField(fields, "code")):
		return false // a program has saved the error of the HTTP API
	}
	return !slices.ContainsFunc(fields, jsonField.isNested)
}

// keyLikeField returns a field of a record that is named like a key, or "". It is not loaded.
func keyLikeField(fields []jsonField) string {
	for _, f := range fields {
		if strings.Contains(f.name, "/") && !f.isNested() {
			return f.name
		}
	}
	return ""
}

var errMayBeFlat = errors.New(`an object with the name "key" or "value" is read as one record. ` +
	"If that is one of your keys, take it out of the file, and write it with `cairn put`")

// flat takes the fields of an object as keys. --encoding applies to the values alone.
func (r *dumpReader) flat(fields []jsonField) error {
	values := make(map[string]string, len(fields))
	for _, f := range fields {
		value, err := flatValue(f)
		if err != nil {
			return err
		}
		if _, twice := values[f.name]; twice {
			return fmt.Errorf("the file has the key %.60q twice: remove one", f.name)
		}
		if _, repeats := r.lastFlat[f.name]; repeats {
			return fmt.Errorf("two objects have the name %.60q, so they may be records, and not "+
				"flat lists of keys: %w. If they are flat, load one at a time", f.name, errNoDump)
		}
		values[f.name] = value
	}
	r.lastFlat = values
	if r.encoding == "" && looksEncoded(values) {
		return errors.New("all values look like base64. Add --encoding base64 to decode them, " +
			"or --encoding text to store them as they are")
	}

	for _, f := range fields {
		value := field{decoded: []byte(values[f.name])}
		var err error
		if r.encoding == encodingBase64 {
			value, err = decodeField("value", values[f.name], "Leave out --encoding base64")
		}
		if err == nil {
			err = r.each([]byte(f.name), value.decoded)
		}
		if err != nil {
			return err
		}
		r.values++
	}
	return nil
}

func flatValue(f jsonField) (value string, err error) {
	switch {
	case f.name == "":
		return "", errors.New("a key is empty: give it a name, or remove it")
	case strings.ContainsRune(f.name, utf8.RuneError) || !utf8.Valid(f.raw):
		// The decoder replaces such bytes.
		return "", fmt.Errorf("the key %.60q or its value is not UTF-8: save the file in UTF-8",
			f.name)
	case string(f.raw) == "null":
		return "", fmt.Errorf(`the value of %.60q is null: write "" for an empty value, or remove `+
			"the key", f.name)
	case f.raw[0] != '"':
		return "", fmt.Errorf(`the value of %.60q is not a string: write "%.40s"`, f.name, f.raw)
	}
	err = json.Unmarshal(f.raw, &value)
	return value, err
}

// looksEncoded reports whether all values are base64. Words such as "true" are that by chance, so
// one of them must be padded, or decode to text.
func looksEncoded(values map[string]string) (proven bool) {
	for _, value := range values {
		decoded, err := base64.StdEncoding.Strict().DecodeString(value)
		if err != nil {
			return false
		}
		proven = proven || strings.HasSuffix(value, "=") ||
			(len(decoded) > len("abc") && !isBinaryData(decoded))
	}
	return proven
}
