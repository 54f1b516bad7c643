package words

import (
	"regexp"
	"strings"
)

var harmless = regexp.MustCompile(`^[\w./:=,@%+-]+$`)

// ShellWord quotes a text for a shell, if that is necessary.
func ShellWord(s string) string {
	if harmless.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
