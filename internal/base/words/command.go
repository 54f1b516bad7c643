package words

import (
	"regexp"
	"slices"
	"strings"
)

// Command is a command that a person may paste. It stays a list of words until it is printed,
// because only the program that prints it knows the shell.
type Command struct {
	Words  []string
	Output string // the file that gets its standard output; "" for the terminal
}

// Cairn returns a command of this program.
func Cairn(args ...string) Command { return Command{Words: []string{"cairn"}}.With(args...) }

// With returns the command with more arguments.
func (c Command) With(args ...string) Command {
	c.Words = slices.Concat(c.Words, args)
	return c
}

// String returns the command for the local shell.
func (c Command) String() string { return LocalShell.Command(c) }

// MarshalText gives JSON the text that a person would paste.
func (c Command) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// flagName matches a flag, or the part of a flag before its value. No shell needs quotes for it.
var flagName = regexp.MustCompile(`^--[a-z][a-z-]*(=|$)`)

// Command returns the text of a command.
func (sh Shell) Command(c Command) string {
	var quoted []string
	for _, word := range c.Words {
		flag := flagName.FindString(word)
		if flag == "" || flag != word {
			word = flag + sh.Word(word[len(flag):])
		}
		quoted = append(quoted, word)
	}
	if c.Output != "" {
		quoted = append(quoted, ">", sh.Word(c.Output))
	}
	return strings.Join(quoted, " ")
}
