package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// contextLines is how many equal lines a diff shows before and after a change.
const contextLines = 2

// Text returns masked YAML without managedFields, or a line that says why the value has none.
// The result is false for a value that is not from Kubernetes.
func Text(value []byte) (string, bool) {
	object, err := Decode(value)
	if err != nil {
		return fmt.Sprintf("(%v)\n", err), !errors.Is(err, ErrNoObject)
	}
	return object.Brief().Masked().YAML(), true
}

// Texts is Text for two versions of an object. A hidden value that has changed differs in them.
// nil stands for a missing version.
func Texts(before, after []byte) (string, string) {
	oldObject, oldErr := Decode(before)
	newObject, newErr := Decode(after)
	show := func(value []byte, object, other Object, err error, suffix string) string {
		switch {
		case value == nil:
			return ""
		case err == nil:
			return object.Brief().maskedBeside(other, suffix).YAML()
		case before == nil || after == nil || bytes.Equal(before, after):
			suffix = ""
		}
		return fmt.Sprintf("(%v)%s\n", err, suffix)
	}
	return show(before, oldObject, newObject, oldErr, " (before)"),
		show(after, newObject, oldObject, newErr, " (after)")
}

// Diff compares the Texts of two values. Each line begins with "- ", "+ " or two spaces, and is
// safe for a terminal. Each change comes with the keys above it. Equal texts have no lines.
func Diff(before, after []byte) (shown []string) {
	lines := markLines(Texts(before, after))
	wanted := make([]bool, len(lines))
	for i, line := range lines {
		if line[0] == ' ' {
			continue
		}
		for j := max(0, i-contextLines); j <= i+contextLines && j < len(lines); j++ {
			wanted[j] = true
		}
	}
	level := 0 // the next parent has a lower one
	for i, line := range slices.Backward(lines) {
		own, blank := levelOf(line[1:])
		if !blank && (wanted[i] || own < level) {
			wanted[i], level = true, own
		}
	}
	for i, line := range lines {
		if !wanted[i] {
			continue
		}
		if shown != nil && !wanted[i-1] {
			indent := len(line[1:]) - len(strings.TrimLeft(line[1:], " "))
			shown = append(shown, strings.Repeat(" ", 2+indent)+"...")
		}
		shown = append(shown, line[:1]+" "+words.Shown(line[1:]))
	}
	return shown
}

// levelOf returns the indentation of a line. An item of a list is below the key of the list.
func levelOf(line string) (level int, blank bool) {
	rest := strings.TrimLeft(line, " ")
	level = len(line) - len(rest)
	if strings.HasPrefix(rest, "- ") {
		level++
	}
	return level, rest == ""
}

// markLines returns all lines up to the end of the last hunk, each after '-', '+' or ' '.
func markLines(before, after string) (lines []string) {
	unified := string(diff.Diff("", []byte(before), "", []byte(after)))
	_, hunks, _ := strings.Cut(unified, "+++ \n")
	oldLines, next := strings.Split(before, "\n"), 0
	for line := range strings.Lines(hunks) {
		if line[0] == '@' {
			var first int
			_, _ = fmt.Sscanf(line, "@@ -%d", &first) // each hunk begins so
			for ; next < first-1; next++ {
				lines = append(lines, " "+oldLines[next])
			}
			continue
		}
		if line[0] != '+' {
			next++
		}
		lines = append(lines, strings.TrimSuffix(line, "\n"))
	}
	return lines
}
