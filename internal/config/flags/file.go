package flags

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// readFile reads all options from a YAML file.
func (p *parser) readFile(name string) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	b = textfile.Decode(b)
	root, err := parseYAML(name, b)
	if err != nil {
		return err
	}
	p.note(slog.LevelInfo, "loaded server configuration, other configuration command line flags and environment variables will be ignored if provided", "path", name)
	p.result.EmptyFile = strings.TrimSpace(string(b)) == ""
	if len(root.Content) == 0 || isNull(root.Content[0]) {
		p.note(slog.LevelWarn, "the configuration file is empty: all options have their defaults",
			"path", name)
	}
	if err = p.readKeys(nil, root); err == nil {
		err = p.findEarlierData(root)
	}
	for _, k := range p.file.disputed {
		p.note(slog.LevelWarn, "cairn takes this key, and etcd that of the \"<<\" below it: "+
			"move \"<<\" up, or remove the key", "key", k)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// noteVoid names each flag and variable that is ignored for a file. A value may be a secret.
func (p *parser) noteVoid(file string, fs *flag.FlagSet, env map[string]string) {
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for _, o := range p.options {
		advice := "write it into the file, or remove it"
		if o.flagOnly {
			advice = "remove it"
		}
		note := func(name string) {
			p.note(slog.LevelWarn, name+" has no effect beside a configuration file: "+advice,
				"key", strings.Join(o.path, "."), "path", file)
		}
		if given[o.name] {
			note("--" + o.name)
		}
		if env[o.variable()] != "" {
			note(o.variable())
		}
	}
}

func parseYAML(name string, text []byte) (*yaml.Node, error) {
	var root yaml.Node
	err := yaml.Unmarshal(text, &root)
	if err != nil {
		return nil, fmt.Errorf("%s: %w%s", name, err, syntaxHint(string(text)))
	}
	return &root, nil
}

// readKeys reads the keys of a section, or of the whole file if there is no section. As in etcd,
// the last of equal keys counts, and then they are read in sorted order.
func (p *parser) readKeys(section []string, n *yaml.Node) error {
	keys, seen := map[string]*yaml.Node{}, map[string]bool{}
	first := p.file.eachKey(n, func(k string, v *yaml.Node) {
		if seen[strings.ToLower(k)] {
			p.note(slog.LevelWarn, "the configuration file has a key more than once", "key", k)
		}
		keys[k], seen[strings.ToLower(k)] = v, true
	})
	// It goes on after an error, because later keys may say where the error is logged.
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		path := append(slices.Clip(section), strings.ToLower(k))
		var err error
		switch o := p.optionAt(path); {
		case o != nil:
			err = p.readKey(o, path, keys[k])
		case !p.isSection(path):
			p.note(slog.LevelWarn, "unrecognized key in the configuration file", "key", k)
			p.result.Unread = append(p.result.Unread, k)
		default:
			if err = p.readKeys(path, keys[k]); errors.Is(err, errNoKeys) {
				err = fmt.Errorf("%s holds keys of its own", k)
			} else if err != nil {
				err = fmt.Errorf("%s: %w", k, err)
			}
		}
		first = cmp.Or(first, err)
	}
	return first
}

// crlSections are the only places where etcd reads revocation lists from a file, under CRLFile.
var crlSections = map[string]string{
	"clienttlsinfo": "client-crl-file",
	"peertlsinfo":   "peer-crl-file",
}

// optionAt returns the option with a path. At the top, the names of flags are paths too.
func (p *parser) optionAt(path []string) *option {
	for _, o := range p.options {
		if slices.Equal(o.path, path) || len(path) == 1 && o.name == path[0] {
			return o
		}
	}
	if len(path) == 2 && path[1] == "crlfile" {
		return p.option(crlSections[path[0]])
	}
	return p.option(flagOfTLS(path))
}

// etcdIgnores reports whether etcd does not read one of its options at this path.
func etcdIgnores(o *option, path []string) bool {
	return crlSections[path[0]] == "" && (!slices.Equal(o.path, path) || slices.Contains([]string{
		"client-crl-file", "peer-crl-file", "ca-file", "peer-ca-file",
		"raft-read-timeout", "raft-write-timeout",
	}, o.name))
}

// flagOfTLS returns the name of the flag that a key in a section of TLS may stand for. These
// sections also take the names of flags: a restriction must not be ignored because it is named like
// its flag.
func flagOfTLS(path []string) string {
	if len(path) != 2 {
		return ""
	}
	key := path[1]
	client := strings.HasPrefix(key, "client-cert-") || strings.HasPrefix(key, "tls-") ||
		key == "cipher-suites"
	switch {
	case path[0] == "client-transport-security" && client:
		return key
	case path[0] == "peer-transport-security":
		return "peer-" + strings.TrimPrefix(key, "peer-")
	}
	return ""
}

func (p *parser) isSection(path []string) bool {
	if len(path) == 1 && crlSections[path[0]] != "" {
		return true
	}
	return slices.ContainsFunc(p.options, func(o *option) bool {
		return len(o.path) > len(path) && slices.Equal(o.path[:len(path)], path)
	})
}

func (p *parser) readKey(o *option, path []string, n *yaml.Node) error {
	k := path[len(path)-1]
	isText := o.kind == kindText || o.kind == kindList || o.kind == kindURLs
	items, err := p.file.appendItems(nil, n, o.typed || !isText)
	if err != nil && o.effect != historic && !o.flagOnly {
		return fmt.Errorf("%s: %w", k, err)
	}
	s := joined(items)
	// An empty value is as if it were not there. But an empty token gives other IDs in etcd.
	if len(items) == 0 || s == "" && o.name != "initial-cluster-token" {
		return nil
	}
	if etcdIgnores(o, path) {
		p.note(slog.LevelWarn, "etcd ignores this key, and cairn obeys it: remove it if the member "+
			"must work like an etcd with this file", "key", strings.Join(path, "."))
	}
	if o.setItems != nil && cmp.Or(n.Alias, n).Kind == yaml.SequenceNode {
		o.setItems(items)
		return nil
	}
	if o.kind == kindDuration {
		// etcd takes a number of nanoseconds. People write 5s, as on the command line.
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			s = time.Duration(n).String()
		}
	}
	return p.setFrom(k, o, s)
}
