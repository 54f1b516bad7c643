package flags

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/internal/config"
)

// The functions of this file write docs/guide/configuration.md and docs/guide/cairn.yaml.
// "make generate" calls them, through a test that also fails when the files are out of date.

const referenceHead = `# Configuration: all flags, variables and keys

<!-- Generated from internal/config/flags/table.go by "make generate". Do not edit. -->

A member reads its options from the command line, from environment variables, or from a YAML file:

| source | example |
| --- | --- |
| flag | ` + "`cairn --data-dir /var/lib/cairn`" + ` |
| environment variable | ` + "`ETCD_DATA_DIR=/var/lib/cairn cairn`" + ` |
| configuration file | ` + "`cairn --config-file cairn.yaml`, with the line `data-dir: /var/lib/cairn`" + ` |

- The variable of a flag is its name in capitals, with underscores, after ETCD_. Set only one of the two.
- With a configuration file, all other flags and variables are ignored, except CAIRN_CLUSTER_SECRET, [CAIRN_ROOT_PASSWORD and CAIRN_ROOT_PASSWORD_FILE](auth.md#start-with-authentication-on).
- Check a file with ` + "`cairn config check FILE`" + `. A member only warns of an unknown key.
- The exit code is 2 if the command line cannot be read, and 1 for any other error at the start.

This page explains the options that are new or mean something else than in etcd, and lists the others with their defaults.
` + "`cairn start --help`" + ` and the [sample file](cairn.yaml) explain all of them. The specification has the [smaller differences](../spec/differences.md#flags-that-work-differently).
`

// explained names the options for which a reader cannot rely on the manual of etcd.
var explained = strings.Fields(`
	enable-v2 v2-mirror-prefix console cluster-name cluster-color cors host-whitelist
	cluster-secret-file take-over redirect-clients election-timeout corrupt-check-time feature-gates
	autopilot found-until cluster-size join replace-after zone leader-priority memory-limit
	archive archive-key-file archive-keep archive-every history-keep rpc-server
	audit-log audit-log-level audit-log-max-size audit-log-max-backups audit-log-max-age
	audit-log-compress client-cert-allowed-cn metrics-prefixes inspect`)

// reference returns the page that lists all options.
func reference() string {
	c := config.Default()
	options := newTable(&c)
	var b strings.Builder
	b.WriteString(referenceHead)
	for rest := withEffect(options, works); len(rest) > 0; {
		end := slices.IndexFunc(rest, func(o *option) bool { return o.group != rest[0].group })
		if end < 0 {
			end = len(rest)
		}
		b.WriteString(groupSection(rest[:end]))
		rest = rest[end:]
	}
	b.WriteString("\n## Options of etcd without an effect\n\n" +
		"cairn [ignores some options](../spec/differences.md#flags-without-an-effect). It warns of " +
		"those of etcd's first versions.\n")
	b.WriteString("\n## Former names\n\n" +
		"These names still work. The log has a warning with the new name.\n\n| former name | new name |\n| --- | --- |\n")
	var prefixed []*option
	for _, o := range withEffect(options, renamed) {
		if o.name == "experimental-"+o.successor {
			prefixed = append(prefixed, o)
			continue
		}
		fmt.Fprintf(&b, "| `--%s` | `--%s` |\n", o.name, o.successor)
	}
	fmt.Fprintf(&b, "| `%s` | the same without `experimental-` |\n",
		strings.Join(names(prefixed), "`, `"))
	return b.String()
}

// groupSection returns a table of the explained options of one group, and a list of the others.
func groupSection(group []*option) string {
	var rows, others []string
	for _, o := range group {
		name := "`--" + o.name + "`"
		if o.def != "" {
			name += " (`" + o.def + "`)"
		}
		if slices.Contains(explained, o.name) {
			rows = append(rows, "| "+name+" | "+markdown(o.help)+" |\n")
		} else {
			others = append(others, name)
		}
	}

	text := "\n## " + group[0].group + "\n"
	if len(rows) > 0 {
		text += "\n| option (default) | meaning |\n| --- | --- |\n" + strings.Join(rows, "")
	}
	if len(others) > 0 {
		text += "\nAs in etcd: " + strings.Join(others, ", ") + ".\n"
	}
	return text
}

var flagName = regexp.MustCompile(`--[a-z0-9-]+`)

func markdown(help string) string {
	help = strings.NewReplacer("<", "&lt;", "*", `\*`).Replace(help)
	return flagName.ReplaceAllString(help, "`$0`")
}

const sampleHead = `# Configuration of a cairn member: all keys, with their defaults.
# Generated from internal/config/flags/table.go by "make generate".
#
# To change an option, remove the # before its key. Then start the member with
#   cairn --config-file cairn.yaml
# Flags and environment variables are ignored when there is a configuration file.
`

// sampleFile returns a configuration file in which all options are comments.
func sampleFile() string {
	c := config.Default()
	options := withEffect(newTable(&c), works)
	var b strings.Builder
	b.WriteString(sampleHead)
	group := ""
	var section []string // in which the last key is
	for _, o := range options {
		if o.group != group {
			group = o.group
			fmt.Fprintf(&b, "\n\n# %s\n# %s\n", group, strings.Repeat("-", len(group)))
		}
		b.WriteString("\n")
		inner := o.path[:len(o.path)-1]
		for i, name := range inner {
			if i >= len(section) || !slices.Equal(section[:i+1], inner[:i+1]) {
				fmt.Fprintf(&b, "%s%s:\n", strings.Repeat("  ", i), name)
			}
		}
		section = inner
		indent := strings.Repeat("  ", len(inner))
		b.WriteString(wrap(strings.Fields(o.help), indent+"# "))
		fmt.Fprintf(&b, "%s#%s: %s\n", indent, o.path[len(inner)], o.sample())
	}
	return b.String()
}

// sample returns the default as the configuration file has it.
func (o *option) sample() string {
	switch o.kind {
	case kindBoolean, kindNumber, kindSize, kindMilliseconds:
		return o.def
	case kindDuration:
		d, err := time.ParseDuration(o.def)
		if err != nil {
			panic(err) // written by time.Duration
		}
		return strconv.FormatInt(d.Nanoseconds(), 10) + " # " + o.def
	case kindList:
		return "[" + strings.ReplaceAll(o.def, ",", ", ") + "]"
	}
	b, err := yaml.Marshal(o.def)
	if err != nil {
		panic(err) // any text can be written
	}
	return strings.TrimSpace(string(b))
}
