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

- Flags and variables can be combined, but the same option must not be set by both. Commas separate the items of a list.
- With a configuration file, all other flags and variables are ignored, except CAIRN_CLUSTER_SECRET, [CAIRN_ROOT_PASSWORD and CAIRN_ROOT_PASSWORD_FILE](auth.md#start-with-authentication-on).
- The [sample file](cairn.yaml) has all keys with their defaults. A duration in the file is a string such
  as 10m or, as in the files of etcd, a number of nanoseconds. Check a file with ` + "`cairn config check FILE`" + `.
- In the file, the letter case of a key does not matter. If a key appears twice, the last value counts. A boolean can also be
  yes, no, on or off. The value of a text option stays text, even if it looks like a number: the name 007 does not become 7.
- If the file has an unknown key, a member starts with a warning, and ` + "`cairn config check`" + ` fails.
- The exit code is 2 if the command line cannot be read, and 1 for any other error at the start.
- Programs that embed a member set the same options as fields of ` + "`cairn.Config`" + `.
`

// reference returns the page that explains all options.
func reference() string {
	c := config.Default()
	options := newTable(&c)
	var b strings.Builder
	b.WriteString(referenceHead)
	group := ""
	for _, o := range withEffect(options, works) {
		if o.group != group {
			group = o.group
			fmt.Fprintf(&b, "\n## %s\n\n| option | type and default | meaning |\n| --- | --- | --- |\n", group)
		}
		names := fmt.Sprintf("`--%s`<br>`%s`", o.name, o.variable())
		if len(o.path) > 1 {
			names += "<br>in the file: `" + strings.Join(o.path, ": ") + "`"
		}
		def := ""
		if o.def != "" {
			def = "<br>`" + o.def + "`"
		}
		fmt.Fprintf(&b, "| %s | %s%s | %s |\n", names, o.kind, def, markdown(o.help))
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
