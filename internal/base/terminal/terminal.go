// Package terminal knows what a person at a terminal can see: colours and the width of a line.
package terminal

import (
	"io"
	"os"

	"golang.org/x/term"
)

// Colours of text. Reset ends each of them.
const (
	Reset  = "\x1b[0m"
	Bold   = "\x1b[1m"
	Dim    = "\x1b[2m"
	Red    = "\x1b[31m"
	Green  = "\x1b[32m"
	Yellow = "\x1b[33m"
	Blue   = "\x1b[34m"
)

// Is reports whether a person reads what is written to w.
func Is(w any) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// TakesEscapes reports whether w is a terminal that obeys escape sequences. Call it before you
// write one: on Windows, it also turns them on.
func TakesEscapes(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && Is(f) && enableEscapes(f)
}

// HasColours reports whether w shows colours. NO_COLOR turns them off. CLICOLOR_FORCE turns them on
// for a file or a pipe, too.
func HasColours(w io.Writer) bool {
	if os.Getenv("NO_COLOR") != "" {
		return false
	}
	return (TakesEscapes(w) && os.Getenv("TERM") != "dumb") || os.Getenv("CLICOLOR_FORCE") != ""
}

// Paint returns a function that gives a text a colour if w shows colours.
func Paint(w io.Writer) func(colour, text string) string {
	if !HasColours(w) {
		return func(_, text string) string { return text }
	}
	return func(colour, text string) string { return colour + text + Reset }
}

// Width returns the number of columns of the terminal, or 0 if w is no terminal.
func Width(w any) int {
	f, ok := w.(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}
