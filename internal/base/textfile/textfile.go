// Package textfile reads text as editors and shells save it: in UTF-8 with or without a byte order
// mark, or in UTF-16 with one. Bytes without a mark stay as they are.
package textfile

import (
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns a text in UTF-8, without a byte order mark.
func Decode(b []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b)
	if err != nil {
		return b
	}
	return text
}

// NewReader is Decode for a stream. It does not wait for more input unless the first byte can begin
// a mark, so a person can type the text. BOMOverride alone waits for three bytes, and so would hold
// back the empty line with which "txn --interactive" may begin.
func NewReader(r io.Reader) io.Reader { return &reader{in: r} }

type reader struct {
	in    io.Reader
	begun bool
}

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if r.begun || n == 0 {
		return n, err
	}
	r.begun = true
	const lowestOfMarks = 0xef
	if p[0] < lowestOfMarks || err != nil && err != io.EOF {
		return n, err
	}
	all := io.MultiReader(bytes.NewReader(bytes.Clone(p[:n])), r.in)
	r.in = transform.NewReader(all, unicode.BOMOverride(transform.Nop))
	return r.in.Read(p)
}
