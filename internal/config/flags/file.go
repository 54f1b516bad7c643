package flags

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// readFile reads all options from a YAML file (server-config.md section 5).
func (p *parser) readFile(name string) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	var keys map[string]any
	if err := yaml.Unmarshal(b, &keys); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	p.note(slog.LevelInfo, "loaded server configuration, other configuration command line flags and environment variables will be ignored if provided", "path", name)
	if err := p.readKeys(nil, keys); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// readKeys reads the keys of a section, or of the whole file if there is no section.
func (p *parser) readKeys(section []string, keys map[string]any) error {
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		path := append(slices.Clip(section), k)
		if o := p.optionAt(path); o != nil {
			if err := p.readKey(o, k, keys[k]); err != nil {
				return err
			}
			continue
		}
		if !p.isSection(path) {
			p.note(slog.LevelWarn, "unrecognized key in the configuration file", "key", k)
			continue
		}
		inner, isMap := keys[k].(map[string]any)
		if keys[k] != nil && !isMap {
			return fmt.Errorf("%s holds keys of its own", k)
		}
		if err := p.readKeys(path, inner); err != nil {
			return fmt.Errorf("%s: %w", k, err)
		}
	}
	return nil
}

// optionAt returns the option with a path. At the top, the names of flags are paths too.
func (p *parser) optionAt(path []string) *option {
	for _, o := range p.options {
		if slices.Equal(o.path, path) || len(path) == 1 && o.name == path[0] {
			return o
		}
	}
	if name := flagOfTLS(path); name != "" {
		for _, o := range p.options {
			if o.name == name {
				return o
			}
		}
	}
	return nil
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
	return slices.ContainsFunc(p.options, func(o *option) bool {
		return len(o.path) > len(path) && slices.Equal(o.path[:len(path)], path)
	})
}

func (p *parser) readKey(o *option, k string, v any) error {
	s, err := asText(v)
	if err != nil {
		return fmt.Errorf("%s: %w", k, err)
	}
	if s == "" { // as if it were not there
		return nil
	}
	if o.kind == kindDuration {
		// etcd takes a number of nanoseconds. People write 5s, as on the command line.
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			s = time.Duration(n).String()
		}
	}
	err = p.set(o, s)
	if r, ok := errors.AsType[refusal](err); ok {
		return fmt.Errorf("%s is %w", k, r)
	}
	if err != nil {
		return fmt.Errorf("invalid value %q for %s: %w", s, k, err)
	}
	return nil
}

// asText returns a value as a flag would have it. The items of a list are joined by commas.
func asText(v any) (string, error) {
	switch v := v.(type) {
	case nil:
		return "", nil
	case []any:
		items := make([]string, len(v))
		for i := range v {
			item, err := asText(v[i])
			if err != nil {
				return "", err
			}
			items[i] = item
		}
		return strings.Join(items, ","), nil
	case map[string]any:
		if len(v) == 0 {
			return "", nil
		}
		return "", errors.New("a single value is expected")
	case float64: // a whole number may be written with an exponent
		if n := int64(v); float64(n) == v {
			return strconv.FormatInt(n, 10), nil
		}
	}
	return fmt.Sprint(v), nil
}
