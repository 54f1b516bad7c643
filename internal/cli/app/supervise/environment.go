package supervise

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// credentials are the variables with which cairn logs in.
var credentials = []string{"ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_AUTH_JWT_TOKEN",
	"ETCDCTL_USERNAME"}

// HideCredentials returns the variables of cairn without its user, password and token. If there
// are any, it also closes cairn's /proc/PID/environ and its memory to processes other than root's.
func HideCredentials(environ []string) []string {
	rest := without(environ, credentials...)
	if len(rest) < len(environ) && ownsProcess {
		hideMemory()
	}
	return without(rest, lentVariable)
}

func credentialsIn(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return !slices.Contains(credentials, name)
	})
}

func without(environ []string, names ...string) []string {
	return slices.DeleteFunc(append([]string{}, environ...), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(names, name)
	})
}

// valueOf returns the value that a program gets for a variable.
func valueOf(environ []string, name string) string {
	for _, variable := range slices.Backward(environ) {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value
		}
	}
	return ""
}

const (
	// bytesPerString is the zero at the end of an argument or a variable, its pointer, and the mark
	// of the launcher.
	bytesPerString = 1 + 8 + 1
	// reservedBytes are for the paths of the program and its interpreter, and for own variables.
	reservedBytes = 8 << 10
)

// MaxStartBytes is what this system allows for the arguments and the variables of a new process.
func MaxStartBytes() int { return systemStartBytes() - reservedBytes }

// CheckSize returns an error if no process can start with these arguments and variables.
func CheckSize(args, environ []string) error {
	size := 0
	for _, s := range slices.Concat(args, environ) {
		size += len(s) + bytesPerString
	}
	if size > MaxStartBytes() {
		return TooLarge()
	}
	return nil
}

// TooLarge returns the error of CheckSize.
func TooLarge() error {
	return fmt.Errorf("all variables together are larger than the %s that this system allows: "+
		"name a longer prefix, or use `cairn render`", words.Size(int64(MaxStartBytes())))
}
