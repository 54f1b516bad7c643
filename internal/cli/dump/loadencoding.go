package dump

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

func decodeField(name, text, advice string) (field, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return field{}, fmt.Errorf("the %s %.40q is not base64. %s", name, text, advice)
	}
	return field{text, b}, nil
}

func isBinaryData(b []byte) bool {
	return !utf8.Valid(b) || bytes.ContainsFunc(b, func(r rune) bool {
		return unicode.IsControl(r) && !unicode.IsSpace(r)
	})
}

// typedWords matches words, numbers and paths. In real base64, 4 of 10 characters are capitals.
var typedWords = regexp.MustCompile(
	`^(/?[A-Z]?[a-z0-9][a-z0-9/]*|TRUE|NONE|NULL|INFO|WARN|PROD|TEST)$`)

func (f field) looksTyped() bool {
	return typedWords.MatchString(f.text) && isBinaryData(f.decoded)
}

// provesBase64 reports whether a key has what a key in plain text would not have.
func (f field) provesBase64() bool {
	const prefixBytes = 4
	return strings.ContainsAny(f.text, "=+") || bytes.IndexByte(f.decoded, 0) >= 0 ||
		len(f.decoded) >= prefixBytes && !isBinaryData(f.decoded[:prefixBytes]) && !f.looksTyped()
}

// encodingDoubts collects the signs that a file, or a part of it, is not base64.
type encodingDoubts struct {
	provenKeys bool   // a key proves that it is base64
	binaryKey  string // the first key that decodes to binary data
	typed      string // the first field that looks typed
	// binarySizes has a bit for each size, modulo 64, of the other fields with binary data. Among
	// many of one size, some look typed by chance.
	binarySizes uint64
	typedSizes  uint64
}

func (d *encodingDoubts) add(key, value field) {
	d.provenKeys = d.provenKeys || key.provesBase64()
	if d.binaryKey == "" && isBinaryData(key.decoded) {
		d.binaryKey = key.text
	}
	for _, f := range []field{key, value} {
		size := uint64(1) << (len(f.decoded) % 64)
		if f.looksTyped() {
			d.typedSizes |= size
			d.typed = cmp.Or(d.typed, f.text)
		} else if isBinaryData(f.decoded) {
			d.binarySizes |= size
		}
	}
}

// judge returns an error if the user has to name the encoding.
func (d *encodingDoubts) judge(overwrite bool) error {
	switch {
	case d.binaryKey != "" && !d.provenKeys:
		return ambiguousText(d.binaryKey)
	case d.typed != "" && d.binarySizes == 0, overwrite && d.typedSizes&^d.binarySizes != 0:
		return ambiguousText(d.typed)
	}
	return nil
}

func ambiguousText(text string) error {
	return fmt.Errorf("%.40q may be plain text, or the base64 of binary data. "+
		"If you have typed it into a dump, write it in base64. "+
		"Otherwise add --encoding text or --encoding base64, for all keys and values", text)
}
