package cairnctl

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/kube"
	"github.com/cairn-kv/cairn/internal/cli/layout"
)

// selection is the keys that a command works on.
type selection struct {
	prefix    string
	exact     bool // the prefix is one key
	include   []string
	exclude   []string
	namespace string // of Kubernetes; the prefix is its root then
}

func (s *selection) addFlags(f *pflag.FlagSet) {
	f.StringArrayVar(&s.include, "include", nil,
		"only keys that match this `pattern`, in which * is any text; can be repeated")
	f.StringArrayVar(&s.exclude, "exclude", nil, "no keys that match this `pattern`; can be repeated")
	f.StringVar(&s.namespace, "namespace", "",
		"only this namespace of Kubernetes. The prefix is then /registry/ by default")
}

// patternFlags repeats the patterns for another command.
func (s *selection) patternFlags() (text string) {
	for _, pattern := range s.include {
		text += " --include " + layout.ShellKey(pattern)
	}
	for _, pattern := range s.exclude {
		text += " --exclude " + layout.ShellKey(pattern)
	}
	return text
}

// take reads the arguments. usage is the error for a wrong number of them.
func (s *selection) take(f *pflag.FlagSet, args []string, usage string) error {
	named := f.Changed("namespace") // an empty variable of a script must not select all keys
	switch {
	case named && !kube.ValidNamespace(s.namespace):
		return etcdctl.BadArgs("--namespace: %q is not the name of a namespace", s.namespace)
	case named && len(args) == 0:
		s.prefix = string(kube.DefaultRoot)
	case len(args) != 1:
		return etcdctl.BadArgs("%s", usage)
	case named:
		s.prefix = string(kube.RootOf(args[0]))
	default:
		s.prefix = args[0]
	}
	for _, pattern := range slices.Concat(s.include, s.exclude) {
		parts := literalsOf(pattern)
		if !strings.HasPrefix(parts[0], s.prefix) &&
			(len(parts) == 1 || !strings.HasPrefix(s.prefix, parts[0])) {
			return etcdctl.BadArgs("%q can match no key that begins with %q. A pattern must match "+
				"the whole key, such as %q", pattern, s.prefix, "*"+strings.Trim(pattern, "*")+"*")
		}
	}
	return nil
}

func (s *selection) root() kube.Root {
	if s.namespace == "" {
		return kube.DefaultRoot
	}
	return kube.Root(s.prefix)
}

// has reports whether a key of the prefix is selected. Patterns do not leave out the namespace
// itself, because its objects need it.
func (s *selection) has(key string) bool {
	if s.namespace != "" {
		if k := s.root().Parse(key); !k.In(s.namespace) || k.IsNamespace() {
			return k.In(s.namespace)
		}
	}
	fits := func(pattern string) bool { return matches(pattern, key) }
	return (s.include == nil || slices.ContainsFunc(s.include, fits)) &&
		!slices.ContainsFunc(s.exclude, fits)
}

// literalsOf returns the texts around the stars of a pattern. A backslash quotes the next byte.
func literalsOf(pattern string) (parts []string) {
	var part []byte
	for i := 0; i < len(pattern); i++ {
		if pattern[i] == '*' {
			parts, part = append(parts, string(part)), part[:0]
			continue
		}
		if pattern[i] == '\\' && i+1 < len(pattern) {
			i++
		}
		part = append(part, pattern[i])
	}
	return append(parts, string(part))
}

func matches(pattern, key string) bool {
	parts := literalsOf(pattern)
	rest, ok := strings.CutPrefix(key, parts[0])
	if len(parts) == 1 {
		return ok && rest == ""
	}
	for i := 1; ok && i < len(parts)-1; i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	return ok && strings.HasSuffix(rest, parts[len(parts)-1])
}

// options returns those of a get of the keys.
func (s *selection) options() []client.OpOption {
	if s.exact {
		return nil
	}
	return []client.OpOption{client.WithPrefix()}
}

func (s *selection) get() client.Op { return client.OpGet(s.prefix, s.options()...) }

// read returns the keys from the cluster.
func (s *selection) read(ctx context.Context, c *client.Client, o ...client.OpOption) keyStream {
	return streamOf(func(each func(*client.KeyValue) error) error {
		selected := func(kv *client.KeyValue) error {
			if kv == nil || !s.has(string(kv.Key)) {
				return nil
			}
			return each(kv)
		}
		if !s.exact {
			return eachKey(c.Prefix(ctx, s.prefix, o...), selected)
		}
		kv, err := getOne(ctx, c, s.prefix, o...)
		if err != nil {
			return err
		}
		return selected(kv)
	})
}

// getOne returns nil for a key that does not exist.
func getOne(
	ctx context.Context, c *client.Client, key string, o ...client.OpOption,
) (*client.KeyValue, error) {
	resp, err := c.Do(ctx, client.OpGet(key, o...))
	if err != nil || len(resp.Get().Kvs) == 0 {
		return nil, err
	}
	return resp.Get().Kvs[0], nil
}
