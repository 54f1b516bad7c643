package dump

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/cairn-kv/cairn/internal/base/words"
)

const (
	maxRecordBytes = 256 << 20 // bounds the memory for one key of a file
	maxListDepth   = 8
)

// dumpInfo is what a file says beside keys and values.
type dumpInfo struct {
	leased   int64 // keys with a lease
	flagged  int64 // keys with flags of Consul
	more     bool  // a range response has left keys out
	values   int64 // records with a value
	unvalued unvalued
	unended  int // dumps that have begun, less those that have ended
	doubts   encodingDoubts

	tellsLeases bool // the form of the file marks keys with a lease
}

// unvalued describes the records of which the file does not tell the value.
type unvalued struct {
	count int64
	err   error // the first one of mayEmpty
}

// dumpReader reads a sequence of JSON values: records, range responses, lists of both, and flat
// objects. It holds one record at a time, because a response is one line of any length.
type dumpReader struct {
	loadOptions
	// each gets the keys. They count only if read returns no error.
	each func(key, value []byte) error
	// mayEmpty, if set, is asked about a key without a value. Its error counts unless the file
	// shows later that the value is empty.
	mayEmpty func(key []byte) error

	dumpInfo
	in     io.Reader
	json   *json.Decoder
	lines  int  // line ends that the decoder has got
	unused int  // bytes that it has got since the last record
	inLine bool // the last line that it has got has no end
	atLast bool // the latest record has ended a dump

	lastFlat map[string]string // the latest flat object
	keyLike  string            // the first result of keyLikeField
}

func (r *dumpReader) read(file io.Reader) (err error) {
	if r.in, err = openText(file); err != nil {
		return explainSyntax(err)
	}
	r.json = json.NewDecoder(r)
	for {
		first, err := r.json.Token()
		if err == io.EOF {
			break
		}
		if err == nil {
			err = r.value(first, 0)
		}
		if err != nil {
			ahead, _ := io.ReadAll(r.json.Buffered())
			line := 1 + r.lines - bytes.Count(ahead, []byte("\n"))
			return fmt.Errorf("line %d: %w", line, explainSyntax(err))
		}
	}
	if r.lacksEnd() && r.inLine {
		return errors.New("the dump is cut short: it ends within a line. Copy or " +
			"dump it again. If you have removed lines on purpose, add --partial")
	}
	if r.skipLeased && !r.tellsLeases {
		return errors.New("the file does not tell which keys had a lease: " +
			"dump them again with this release, or leave out --skip-leased")
	}
	return cmp.Or(r.doubts.judge(r.overwrite), r.unvalued.err)
}

// lacksEnd reports whether the last line of a dump is missing, and the user has not announced that.
// A sorted dump can have its first line at the end.
func (r *dumpReader) lacksEnd() bool {
	return !r.partial && (r.unended > 0 || r.unended < 0 && !r.atLast)
}

// Read feeds the decoder.
func (r *dumpReader) Read(p []byte) (int, error) {
	if r.unused > maxRecordBytes {
		return 0, fmt.Errorf("a record has more than %d MiB", maxRecordBytes>>20)
	}
	n, err := r.in.Read(p)
	r.lines += bytes.Count(p[:n], []byte("\n"))
	r.unused += n
	if text := bytes.TrimRight(p[:n], " \r"); len(text) > 0 {
		r.inLine = text[len(text)-1] != '\n'
	}
	return n, err
}

func explainSyntax(err error) error {
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf(`%w: %w, or a flat {"KEY":"VALUE"}. `+
			"YAML, CSV and the plain output of `get` do not load", err, errNoDump)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errors.New("the file ends in the middle: copy or dump it again")
	}
	return err
}

// value reads an object or a list, whose first token the caller has read.
func (r *dumpReader) value(first json.Token, depth int) error {
	switch {
	case depth > maxListDepth:
		return errNoDump
	case first == json.Delim('{'):
		return r.object(depth)
	case first != json.Delim('['):
		return errNoDump
	}
	for {
		next, err := r.json.Token()
		if err != nil || next == json.Delim(']') {
			return err
		}
		if err := r.value(next, depth+1); err != nil {
			return err
		}
	}
}

// dumpObject is a record or a range response.
type dumpObject struct {
	key      *string // nil if missing or null
	value    *string
	response bool
	consul   bool // the key is plain text, and the value is base64
	v2       bool // both are plain text
	base64   bool // the record says that both are base64
	leased   bool
	last     bool   // of a dump
	unknown  string // the name of a field
}

// object reads an object after its "{".
func (r *dumpReader) object(depth int) error {
	var o dumpObject
	var fields []jsonField
	for r.json.More() {
		token, err := r.json.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string)
		if strings.EqualFold(name, "kvs") {
			o.response = true
			err = r.responseKeys(depth + 1)
		} else {
			fields = append(fields, jsonField{name: name})
			err = r.json.Decode(&fields[len(fields)-1].raw)
		}
		if err != nil {
			return err
		}
	}
	r.unused = 0
	if _, err := r.json.Token(); err != nil {
		return err
	}
	if depth == 0 && !o.response && r.unended == 0 { // anywhere else, an object is a record
		if isFlat(fields) {
			return r.flat(fields)
		}
		r.keyLike = cmp.Or(r.keyLike, keyLikeField(fields))
	}
	for _, f := range fields {
		if err := r.field(&o, strings.ToLower(f.name), f.raw); err != nil {
			return err
		}
	}
	switch {
	case o.response && o.key == nil:
		return nil
	case o.v2 && !o.consul && r.encoding == "":
		return fmt.Errorf("%w. For a flat list of keys and values, add --encoding text", errV2Listing)
	case o.key == nil && o.value != nil && o.unknown != "":
		return fmt.Errorf("the key is missing: %w. Note that %w", errNoDump, errMayBeFlat)
	case o.key == nil && o.unknown != "":
		return errTree
	case o.key == nil || *o.key == "":
		return fmt.Errorf("the key is missing: %w", errNoDump)
	case o.value == nil && o.unknown != "": // perhaps "value" is misspelled
		return fmt.Errorf("unknown field %.40q: %w. Note that %w", o.unknown, errNoDump,
			errMayBeFlat)
	}
	return r.record(&o)
}

// responseKeys reads the keys of a range response, which leaves out empty values. One value shows
// that the response is not that of --keys-only.
func (r *dumpReader) responseKeys(depth int) error {
	first, err := r.json.Token()
	if err != nil || first == nil {
		return err
	}
	before := r.dumpInfo
	err = r.value(first, depth)
	if r.values > before.values {
		r.unvalued = before.unvalued
	}
	return err
}

func (r *dumpReader) field(o *dumpObject, name string, raw json.RawMessage) error {
	switch name {
	case "key":
		return decodeString(name, raw, &o.key)
	case "value":
		return decodeString(name, raw, &o.value)
	case "create_revision", "version", "count", "createindex", "modifyindex":
	case "mod_revision", "lockindex": // a whole record of etcd, or of Consul
		r.tellsLeases = true
	case "header":
		o.response = true
	case "more":
		r.more = r.more || isSet(raw)
	case "lease", "session":
		o.leased = isSet(raw)
	case "flags":
		o.consul = true
		if isSet(raw) {
			r.flagged++
		}
	case "base64":
		o.base64 = isSet(raw)
	case "dump_begin":
		if format, _ := strconv.Atoi(string(raw)); format > dumpFormat {
			return fmt.Errorf("the dump has format %d: load it with a newer cairn", format)
		}
		if isSet(raw) {
			r.unended++
		}
	case "dump_end":
		o.last = isSet(raw)
	case "createdindex", "modifiedindex":
		o.v2 = true
	case "error":
		return fmt.Errorf("the program that wrote the file has failed: %.200s", words.Shown(string(raw)))
	default:
		o.unknown = name
	}
	if nested := raw[0] == '{' || raw[0] == '['; nested {
		return otherResponses[name]
	}
	return nil
}

func isSet(raw []byte) bool {
	text := string(bytes.Trim(raw, `"0`))
	return text != "" && text != "null" && text != "false"
}

func decodeString(name string, raw []byte, to **string) error {
	switch {
	case *to != nil:
		return fmt.Errorf("a record has the field %q twice: %w", name, errNoDump)
	case !utf8.Valid(raw): // the decoder would replace such bytes
		return fmt.Errorf("the %s is not UTF-8: save the file in UTF-8", name)
	case json.Unmarshal(raw, to) != nil:
		return fmt.Errorf("the %s is not a string: %w", name, errNoDump)
	}
	return nil
}

func (r *dumpReader) record(o *dumpObject) error {
	key, value, err := r.decode(o)
	if err != nil {
		return err
	}
	r.tellsLeases = r.tellsLeases || o.leased || r.inDump(o)
	r.atLast = o.last
	if o.last {
		r.unended--
	}
	valued := o.value != nil
	if valued {
		r.values++
	}
	if o.leased {
		r.leased++
		if r.skipLeased {
			return nil
		}
	}
	if !valued {
		r.unvalued.count++
		if r.mayEmpty != nil && r.unvalued.err == nil {
			r.unvalued.err = r.mayEmpty(key)
		}
	}
	return r.each(key, value)
}

// inDump reports whether a record belongs to a dump of format 2, which marks all binary data.
func (r *dumpReader) inDump(o *dumpObject) bool { return r.unended != 0 || o.last }

func (r *dumpReader) decode(o *dumpObject) (key, value []byte, err error) {
	keyText, valueText := *o.key, *cmp.Or(o.value, new(""))
	advice := "If all keys and values are plain text, add --encoding text"
	if o.base64 || o.consul || r.inDump(o) {
		advice = "This form of file has base64: write your changes in base64, too"
		if r.encoding == encodingText {
			return nil, nil, errors.New("leave out --encoding text. " + advice)
		}
	} else if r.encoding == encodingText {
		return []byte(keyText), []byte(valueText), nil
	}
	k := encodeField([]byte(keyText))
	if !o.consul {
		if k, err = decodeField("key", keyText, advice); err != nil {
			return nil, nil, err
		}
	}
	v, err := decodeField("value", valueText, advice)
	switch {
	case err != nil:
	case len(k.decoded) == 0:
		err = fmt.Errorf("the key is missing: %w", errNoDump)
	case o.base64 || r.encoding != "":
	case !r.inDump(o):
		r.doubts.add(k, v)
	case isBinaryData(k.decoded):
		err = ambiguousText(k.text)
	case isBinaryData(v.decoded):
		err = ambiguousText(v.text)
	}
	return k.decoded, v.decoded, err
}
