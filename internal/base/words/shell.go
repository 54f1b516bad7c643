package words

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Shell is the syntax of the commands that a person pastes.
type Shell int

const (
	// POSIX is that of Linux and macOS, and of the files that sh or systemd reads.
	POSIX Shell = iota
	// Windows is what cmd.exe and PowerShell have in common. A program cannot know into which of
	// them a person pastes its output.
	Windows
)

// LocalShell is the shell of the system that this program runs on.
var LocalShell = shellOf(runtime.GOOS)

func shellOf(goos string) Shell {
	if goos == "windows" {
		return Windows
	}
	return POSIX
}

// ShellWord quotes a text for the local shell, if that is necessary.
func ShellWord(s string) string { return LocalShell.Word(s) }

var harmless = regexp.MustCompile(`^[\w./:=,@%+-]+$`)

// Word quotes a text, if that is necessary.
func (sh Shell) Word(s string) string {
	switch {
	case sh == Windows:
		return windowsWord(s)
	case harmless.MatchString(s):
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Key is Word for a key, which may have bytes that a terminal must not get.
func (sh Shell) Key(key string) string {
	if sh == Windows || isPrintable(key) { // windowsWord escapes such bytes itself
		return sh.Word(key)
	}
	var escaped strings.Builder
	for _, b := range []byte(key) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			fmt.Fprintf(&escaped, `\%03o`, b)
		} else {
			escaped.WriteByte(b)
		}
	}
	return "$'" + escaped.String() + "'"
}

func isPrintable(s string) bool {
	hidden := func(r rune) bool { return !unicode.IsPrint(r) }
	return utf8.ValidString(s) && !strings.ContainsFunc(s, hidden)
}

// Flag returns a flag with its value.
func (sh Shell) Flag(name, value string) string {
	if sh == Windows && value == "" {
		// PowerShell 5 drops an empty argument, so the flag would take the next one for its value.
		return "--" + name + "="
	}
	return "--" + name + " " + sh.Word(value)
}

// Path returns a path or a URL for a command in a sentence. Only Windows gets quotes, because the
// usual folders have spaces there.
func (sh Shell) Path(path string) string {
	if sh == Windows {
		return windowsWord(path)
	}
	return path
}

// Program returns the path of a program as the first word of a command.
func (sh Shell) Program(path string) string {
	word := sh.Path(path)
	if sh == Windows && quotedDrive.MatchString(word) {
		// PowerShell takes a line that begins with a quote for a text, and runs nothing.
		return path[:2] + `"` + path[2:] + `"`
	}
	return word
}

var quotedDrive = regexp.MustCompile(`^"[A-Za-z]:`)

// Secret returns a word for a value that must not be printed. A POSIX shell takes it from a
// variable, and refuses the command if that is not set.
func (sh Shell) Secret(variable string) string {
	if sh == Windows {
		return stopMark("put the " + variable + " here")
	}
	return `"${` + variable + `:?}"`
}
