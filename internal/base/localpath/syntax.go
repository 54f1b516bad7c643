package localpath

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// leftovers are the syntax of a shell that Docker, systemd and YAML leave in a value.
var leftovers = []struct {
	pattern *regexp.Regexp
	has     string
	advice  string
}{
	{regexp.MustCompile(`\r`), "has a carriage return",
		"save the file that sets it with the line ends of Unix"},
	{regexp.MustCompile(`[\x00-\x1f\x7f\x{feff}]`), "has a line end or a control character",
		"remove it"},
	// "Backup #2" is a name.
	{regexp.MustCompile(`\s(#(\D|$)|;\s)`), "has a comment", "put the comment on a line of its own"},
	{regexp.MustCompile("^[\"'`“‘]|[\"”]$"), "has quotes", "remove them"},
	{regexp.MustCompile(`^\s|\s$`), "begins or ends with a space", "remove it"},
	{regexp.MustCompile(`^~([\w.-]*[/\\]|$)`), "begins with ~, which only a shell expands",
		"write the whole path"},
	{regexp.MustCompile(`\$[{(]|(^|[/\\])\$[A-Za-z_]`), "has a variable that nothing has expanded",
		"write the whole path"},
}

// CheckSyntax returns an error if a path still has the syntax of the file that sets it. It accepts
// what exists, so that a member that has written there starts again. The error does not quote the
// path, which may be a URL with a password.
func CheckSyntax(subject, path string) error {
	for _, l := range leftovers {
		if l.pattern.MatchString(path) && !isInUse(path, l.pattern) {
			return fmt.Errorf("%s %s, and cairn creates no such path: %s", subject, l.has, l.advice)
		}
	}
	return nil
}

// isInUse reports whether a path exists, or else the folder that has the odd name. The latter
// counts only in an absolute path: a folder ./~ is an earlier mistake, and no reason for another.
func isInUse(path string, odd *regexp.Regexp) bool {
	for {
		if _, err := os.Lstat(path); err == nil {
			return true
		}
		if !filepath.IsAbs(path) || odd.MatchString("/"+filepath.Base(path)) ||
			path == filepath.Dir(path) {
			return false
		}
		path = filepath.Dir(path)
		if !odd.MatchString(path) {
			return false
		}
	}
}
