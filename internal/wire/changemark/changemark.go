// Package changemark is how a sender says that several requests are one change. The members
// remember that, so that an undo takes back exactly this change (docs/format/marks.md).
package changemark

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field is the number of the field in a TxnRequest or a DeleteRangeRequest. An etcd skips it.
const Field = 1002

// Header carries the text of a mark to the JSON gateway, because JSON has no unknown fields.
const Header = "Cairn-Change"

// These are the commands that mark their changes. Only the console moves keys.
const (
	Apply = "apply"
	Load  = "load"
	Undo  = "undo"
	Del   = "del"
	Move  = "move"
)

const (
	version    = "1"
	maxCommand = 16 // letters
)

// Mark is the same in all requests of one change.
type Mark struct {
	ID      uint64 // random
	Command string
}

// New returns the mark for a new change.
func New(command string) Mark { return Mark{ID: rand.Uint64(), Command: command} }

// String returns the content of the field and of the header, such as "1 apply 00c0ffee00c0ffee".
func (m Mark) String() string { return fmt.Sprintf("%s %s %016x", version, m.Command, m.ID) }

// Parse is the inverse of String. All members must accept the same texts, so its rules never change
// for a released version.
func Parse(text string) (_ Mark, ok bool) {
	rest, isKnown := strings.CutPrefix(text, version+" ")
	command, digits, _ := strings.Cut(rest, " ")
	id, err := strconv.ParseUint(digits, 16, 64)
	isWord := command != "" && len(command) <= maxCommand &&
		!strings.ContainsFunc(command, func(r rune) bool { return r < 'a' || r > 'z' })
	if !isKnown || !isWord || err != nil || len(digits) != 16 {
		return Mark{}, false
	}
	return Mark{ID: id, Command: strings.Clone(command)}, true
}

// Append appends the field to an encoded request.
func (m Mark) Append(b []byte) []byte {
	return protowire.AppendString(protowire.AppendTag(b, Field, protowire.BytesType), m.String())
}

// Find returns the first mark among some encoded fields.
func Find(fields []byte) (_ Mark, ok bool) {
	for len(fields) > 0 {
		number, kind, size := protowire.ConsumeField(fields)
		if size < 0 {
			break
		}
		if number == Field && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(fields)
			text, _ := protowire.ConsumeString(fields[tagSize:])
			return Parse(text)
		}
		fields = fields[size:]
	}
	return Mark{}, false
}

type contextKey struct{}

// With returns a context with which cairn's client marks each txn and each deletion.
func With(ctx context.Context, m Mark) context.Context {
	return context.WithValue(ctx, contextKey{}, m)
}

// Of returns the mark of a context.
func Of(ctx context.Context) (m Mark, ok bool) {
	m, ok = ctx.Value(contextKey{}).(Mark)
	return m, ok
}

// Begin starts a change, unless the caller has done so.
func Begin(ctx context.Context, command string) context.Context {
	if _, ok := Of(ctx); ok {
		return ctx
	}
	return With(ctx, New(command))
}
