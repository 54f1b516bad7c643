package cairnctl

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// incompleteDump ends a dump that has failed, so that no reader takes it for a whole one.
const incompleteDump = `{"error":"the dump is incomplete"}` + "\n"

// maxRecordBytes bounds the memory for one key of a file.
const maxRecordBytes = 256 << 20

// appendRecord appends one line of a dump.
func appendRecord(b, key, value []byte) []byte {
	b = base64.StdEncoding.AppendEncode(append(b, `{"key":"`...), key)
	b = base64.StdEncoding.AppendEncode(append(b, `","value":"`...), value)
	return append(b, "\"}\n"...)
}

// dumpInfo is what a file says beside keys and values.
type dumpInfo struct {
	leased int64 // keys with a lease
	more   bool  // a range response has left keys out
	values bool  // a record has the field "value"
}

// readDump calls each for the keys of a file. The file is a sequence of JSON values: records, lists
// of records, or range responses. It holds one record at a time, because a response is one line of
// any length. An error names the line.
func readDump(in io.Reader, each func(key, value []byte) error) (dumpInfo, error) {
	r := &dumpReader{in: textfile.NewReader(in), each: each}
	r.json = json.NewDecoder(r)
	for {
		first, err := r.json.Token()
		switch {
		case err == io.EOF:
			return r.dumpInfo, nil
		case err != nil:
		case first == json.Delim('{'):
			err = r.object(true)
		default:
			err = r.list(first)
		}
		if err != nil {
			return r.dumpInfo, r.explain(err)
		}
	}
}

var errNoDump = errors.New(`expected {"key":"BASE64","value":"BASE64"}, ` +
	"as `cairn dump` and `get -w json` write it")

type dumpReader struct {
	dumpInfo
	in     io.Reader
	json   *json.Decoder
	each   func(key, value []byte) error
	lines  int // line ends that the decoder has got
	unused int // bytes that it has got since the last record
}

// Read feeds the decoder.
func (r *dumpReader) Read(p []byte) (int, error) {
	if r.unused > maxRecordBytes {
		return 0, fmt.Errorf("a record has more than %d MiB", maxRecordBytes>>20)
	}
	n, err := r.in.Read(p)
	r.lines += bytes.Count(p[:n], []byte("\n"))
	r.unused += n
	return n, err
}

func (r *dumpReader) explain(err error) error {
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		err = fmt.Errorf("%w: %w", err, errNoDump)
	} else if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = errors.New("the file ends in the middle: copy or dump it again")
	}
	ahead, _ := io.ReadAll(r.json.Buffered())
	return fmt.Errorf("line %d: %w", 1+r.lines-bytes.Count(ahead, []byte("\n")), err)
}

// list reads a list of records, whose first token the caller has read.
func (r *dumpReader) list(first json.Token) error {
	if first != json.Delim('[') {
		return errNoDump
	}
	for {
		switch next, err := r.json.Token(); {
		case err != nil || next == json.Delim(']'):
			return err
		case next != json.Delim('{'):
			return errNoDump
		}
		if err := r.object(false); err != nil {
			return err
		}
	}
}

// object reads a record after its "{". At the top, it may also be a range response.
func (r *dumpReader) object(top bool) error {
	var key, value []byte
	var response bool
	var unknown string
	for r.json.More() {
		token, err := r.json.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string)
		var other json.RawMessage
		switch name = strings.ToLower(name); {
		case name == "key":
			key, err = r.base64(name)
		case name == "value":
			value, err = r.base64(name)
			r.values = true
		case name == "kvs" && top:
			if token, err = r.json.Token(); err == nil && token != nil {
				err = r.list(token)
			}
		default:
			err = r.json.Decode(&other)
		}
		if err != nil {
			return err
		}
		switch name {
		case "key", "value", "create_revision", "mod_revision", "version", "count":
		case "header", "kvs":
			response = top
		case "more":
			r.more = r.more || string(other) == "true"
		case "lease":
			if id := strings.Trim(string(other), `"0`); id != "" && id != "null" {
				r.leased++
			}
		case "error":
			return fmt.Errorf("the program that wrote the file has failed: %.200s",
				shown(string(other)))
		default:
			unknown = name
		}
	}
	r.unused = 0
	switch _, err := r.json.Token(); {
	case err != nil || response && key == nil:
		return err
	case len(key) == 0:
		return fmt.Errorf("the key is missing: %w", errNoDump)
	case value == nil && unknown != "": // a missing value is an empty one, unless it is misspelled
		return fmt.Errorf("unknown field %.40q: %w", unknown, errNoDump)
	}
	return r.each(key, value)
}

func (r *dumpReader) base64(field string) ([]byte, error) {
	var text string
	if err := r.json.Decode(&text); err != nil {
		if _, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			err = fmt.Errorf("the %s is not a string: %w", field, errNoDump)
		}
		return nil, err
	}
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("the %s %.40q is not base64: %w", field, text, errNoDump)
	}
	return b, nil
}
