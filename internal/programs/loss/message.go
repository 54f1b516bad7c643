package loss

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// Kind says how a key differs from the origin.
type Kind int

// The values of Kind.
const (
	Missing  Kind = iota
	Older         // it has an older value
	Returned      // it was deleted, and is there again
)

// Lost is a key that differs from the origin, although nobody has changed it.
type Lost struct {
	Name   string
	Kind   Kind
	Folder string // whose confirmation counts for the key
}

// Loss has the lost keys in their order. It is empty if nothing is lost.
type Loss []Lost

const (
	// maxNamed bounds the keys of each kind, and the commands, in a message.
	maxNamed = 3
	// confirmationTTL gives a person the time to run a command again that does not watch.
	confirmationTTL = "10m"
)

// Confirm returns the command with which a person accepts the keys below a folder as they are.
func Confirm(folder string) words.Command {
	return words.Cairn("put", "--ttl", confirmationTTL, folder, "")
}

// Error names the keys, and the next steps.
func (l Loss) Error() string {
	var facts, folders []string
	for kind, format := range [...]string{
		Missing:  "lacks %s, and shows no deletion",
		Older:    "has an older value of %s",
		Returned: "has the deleted %s again",
	} {
		var names []string
		for _, lost := range l {
			if lost.Kind == Kind(kind) {
				names, folders = append(names, lost.Name), append(folders, lost.Folder)
			}
		}
		if len(names) > 0 {
			facts = append(facts, fmt.Sprintf(format, listOf(names)))
		}
	}
	slices.Sort(folders)
	folders = slices.Compact(folders)
	var commands []string
	for _, folder := range folders[:min(len(folders), maxNamed)] {
		commands = append(commands, fmt.Sprint(Confirm(folder)))
	}
	return fmt.Sprintf("the cluster %s. It may be a restored, an emptied or a wrong one. "+
		"Write the keys, or confirm that they are right as they are: %s",
		strings.Join(facts, ". It "), strings.Join(commands, " && "))
}

func listOf(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxNamed)] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	list := strings.Join(quoted, ", ")
	if rest := len(names) - len(quoted); rest > 0 {
		list += " and " + words.Counted(int64(rest), "more key")
	}
	return list
}
