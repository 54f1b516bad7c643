package etcdctl2

import (
	"regexp"
	"slices"
	"strings"
)

// known is an expected difference.
type known struct {
	name string
	// same changes an outcome so that this difference disappears.
	same func(outcome) outcome
	// lines reports whether the difference may occur for a command line. nil stands for all.
	lines func(line) bool
}

func has(words ...string) func(line) bool {
	return func(l line) bool {
		return !slices.ContainsFunc(words, func(w string) bool {
			return !slices.Contains(l.words, w)
		})
	}
}

func out(f func(string) string) func(outcome) outcome {
	return func(o outcome) outcome { o.stdout = f(o.stdout); return o }
}

func errs(f func(string) string) func(outcome) outcome {
	return func(o outcome) outcome { o.stderr = f(o.stderr); return o }
}

var (
	version   = regexp.MustCompile(`(?m)^(   |etcdctl version: )3\.\d+\.\d+$`)
	trailing  = regexp.MustCompile(`(?m)[ \t]+$`)
	incorrect = regexp.MustCompile(`^Incorrect Usage[.:].*\n`)
	setText   = regexp.MustCompile(`(?s)DESCRIPTION:.*OPTIONS:`)
	ignored   = regexp.MustCompile(`(?m)^Warning: the argument .* ignored: the command takes no .*\n`)
	// dirIndex matches the index of a directory. It follows the list of children, if there is one.
	dirIndex = regexp.MustCompile(
		`((?:"dir":true,"value":"","nodes":null|\]),"createdIndex":\d+,"modifiedIndex":)\d+`)
	// extendedDir matches a node without a value. Only ls prints a stored directory in this format.
	extendedDir = regexp.MustCompile(`(Modified-Index: )\d+(\nTTL: \w+\nIndex: \d+\n\n\n)$`)
)

// knownDifferences has the differences between etcdctl 3.4 and cairn's command line, which has the
// texts of 3.1.5, and between the servers.
var knownDifferences = []known{
	{name: "cairn warns of an argument that it ignores", same: errs(func(s string) string {
		return ignored.ReplaceAllString(s, "")
	})},
	{name: "the version is the tool's own", same: out(func(s string) string {
		return version.ReplaceAllString(s, "VERSION")
	})},
	{name: "the library that 3.4 makes its help with has another layout", same: out(func(s string) string {
		if !strings.Contains(s, "NAME:") {
			return s
		}
		s = trailing.ReplaceAllString(s, "")
		s = strings.ReplaceAll(s, "\n     ", "\n   ")
		return incorrect.ReplaceAllString(strings.TrimRight(s, "\n"), "Incorrect Usage.\n")
	})},
	{name: "the description of set has words of its own", same: out(func(s string) string {
		if !strings.Contains(s, "etcdctl set -") {
			return s
		}
		return setText.ReplaceAllString(s, "")
	})},
	{name: "etcd shows an updated directory with its old index", same: out(func(s string) string {
		return dirIndex.ReplaceAllString(s, "${1}N")
	})},
	{name: "etcd shows that old index in the extended format, too", lines: has("extended", "ls"),
		same: out(func(s string) string { return extendedDir.ReplaceAllString(s, "${1}N$2") })},
	{name: "help of help has a name, and that of a group is always the same", lines: func(l line) bool {
		return slices.Contains(l.words, "help")
	}, same: out(func(s string) string {
		if strings.Contains(s, "[command]\n") || strings.HasSuffix(s, "[command]") {
			return "HELP OF HELP"
		}
		if strings.Contains(s, "etcdctl member -") {
			return "HELP OF A GROUP"
		}
		return s
	})},
	{name: "backup always takes what v3 has, and says otherwise what it misses", lines: has("backup"), same: func(o outcome) outcome {
		o.stdout = strings.ReplaceAll(o.stdout, "\n   --with-v3               Backup v3 backend data", "")
		if o.code == 1 {
			o.stderr = "WHY"
		}
		return o
	}},
	{name: "requests for health are traced, too", lines: has("--debug", "cluster-health"),
		same: errs(func(s string) string {
			return strings.ReplaceAll(s, "cURL Command: curl -X GET http://ADDR/health\n", "")
		})},
	{name: "the guide is another one", lines: has("member", "remove", "default"),
		same: errs(func(s string) string {
			return regexp.MustCompile(`For more details.*`).ReplaceAllString(s, "GUIDE")
		})},
	{name: "a refused connection lets also a request that is sent once try the next endpoint, and the answer names all", lines: has("mk", "http://127.0.0.1:1"),
		same: errs(func(s string) string {
			return regexp.MustCompile(`(?s)^Error:  .*connection refused\n+$`).ReplaceAllString(s, "REFUSED")
		})},
	{name: "a user needs a name", lines: has("user", "add", ":pw"), same: errs(func(string) string {
		return "NO NAME"
	})},
	{name: "roles have one blank before them", lines: has("user", "get"), same: out(func(s string) string {
		return strings.Replace(s, "Roles:  ", "Roles: ", 1)
	})},
	{name: "the server's words are shown for all refusals", same: errs(func(s string) string {
		if s == "unexpected status code 401\n" {
			return "Insufficient credentials\n"
		}
		return s
	})},
	{name: "passwd asks the server before it asks for a password", lines: has("user", "passwd"), same: out(func(s string) string {
		return strings.TrimPrefix(s, "New password: \n")
	})},
	{name: "etcd lists in any order", same: out(func(s string) string {
		words := strings.Split(s, "\n")
		slices.Sort(words)
		return strings.Join(words, "\n")
	}), lines: func(l line) bool {
		return slices.Contains(l.words, "ls") && !slices.Contains(l.words, "--sort")
	}},
}
