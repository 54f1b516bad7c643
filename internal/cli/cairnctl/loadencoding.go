package cairnctl

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Plain text such as "/app/tls" or "true" is also valid base64, of bytes that nobody wants. This
// file finds such texts. The command load then asks for the encoding, and never chooses another.

// The values of --encoding.
const (
	encodingBase64 = "base64"
	encodingText   = "text"
)

// field is a key or a value.
type field struct {
	text    string // as in the file
	decoded []byte
}

func encodeField(b []byte) field { return field{base64.StdEncoding.EncodeToString(b), b} }

func decodeField(name, text string) (field, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return field{}, fmt.Errorf("the %s %.40q is not base64. "+
			"If all keys and values are plain text, add --encoding text", name, text)
	}
	return field{text, b}, nil
}

func isBinaryData(b []byte) bool {
	return !utf8.Valid(b) || bytes.ContainsFunc(b, func(r rune) bool {
		return unicode.IsControl(r) && !unicode.IsSpace(r)
	})
}

// typedWords matches words, numbers and paths. In real base64, 4 of 10 characters are capitals.
var typedWords = regexp.MustCompile(`^(/?[A-Z]?[a-z0-9][a-z0-9/]*|TRUE|NONE|NULL|INFO|WARN)$`)

func (f field) looksTyped() bool {
	return typedWords.MatchString(f.text) && isBinaryData(f.decoded)
}

// provesBase64 reports whether a key has what a key in plain text would not have.
func (f field) provesBase64() bool {
	const prefixBytes = 4
	return strings.ContainsAny(f.text, "=+") || bytes.IndexByte(f.decoded, 0) >= 0 ||
		len(f.decoded) >= prefixBytes && !isBinaryData(f.decoded[:prefixBytes]) && !f.looksTyped()
}

// needsEncoding reports whether a record could raise doubts, unless it names its encoding.
func needsEncoding(key, value field) bool {
	return key.looksTyped() || value.looksTyped() ||
		isBinaryData(key.decoded) && !key.provesBase64()
}

// encodingDoubts collects the signs that a file, or a part of it, is not base64.
type encodingDoubts struct {
	provenKeys bool   // a key proves that it is base64
	binaryKey  string // the first key that decodes to binary data
	typed      string // the first field that looks typed
	binary     bool   // other fields have binary data, so one may look typed by chance
}

func (d *encodingDoubts) add(key, value field) {
	d.provenKeys = d.provenKeys || key.provesBase64()
	if d.binaryKey == "" && isBinaryData(key.decoded) {
		d.binaryKey = key.text
	}
	for _, f := range []field{key, value} {
		if f.looksTyped() {
			d.typed = cmp.Or(d.typed, f.text)
		} else {
			d.binary = d.binary || isBinaryData(f.decoded)
		}
	}
}

// judge returns an error if the user has to name the encoding.
func (d *encodingDoubts) judge() error {
	switch {
	case d.binaryKey != "" && !d.provenKeys:
		return ambiguousText(d.binaryKey)
	case d.typed != "" && !d.binary:
		return ambiguousText(d.typed)
	}
	return nil
}

func ambiguousText(text string) error {
	return fmt.Errorf("%.40q may be plain text, or the base64 of binary data. "+
		"If you have typed it into a dump, write it in base64. "+
		"Otherwise add --encoding text or --encoding base64, for all keys and values", text)
}
