package flags

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// document reads YAML nodes by the rules of etcd's parser, which has YAML 1.1.
type document struct {
	visited  int      // in bytes
	disputed []string // written keys that a later "<<" replaces in etcd
}

const (
	// mostVisited bounds the work for aliases, which can repeat a node any number of times.
	mostVisited = 4 << 20
	nodeBytes   = 256
)

// visit returns the node that n stands for.
func (d *document) visit(n *yaml.Node) (*yaml.Node, error) {
	switch n.Kind {
	case yaml.AliasNode:
		n = n.Alias
	case yaml.DocumentNode:
		n = n.Content[0]
	}
	if d.visited += nodeBytes + len(n.Value); d.visited > mostVisited {
		return nil, errors.New("the file is too large, or has too many aliases")
	}
	return n, nil
}

func isNull(n *yaml.Node) bool { return n.IsZero() || n.ShortTag() == "!!null" }

var errNoKeys = errors.New("cannot unmarshal the value: keys are expected, as in \"name: value\"")

// eachKey calls f for the keys of a mapping in their order, and then for those that "<<" adds.
func (d *document) eachKey(n *yaml.Node, f func(key string, value *yaml.Node)) error {
	n, err := d.visit(n)
	if err != nil || isNull(n) {
		return err
	}
	if n.Kind != yaml.MappingNode {
		return errNoKeys
	}
	var merged []*yaml.Node
	taken := map[string]bool{} // by the mapping itself, or by an earlier one of merged
	var above map[string]bool  // the keys above "<<"
	for pair := range slices.Chunk(n.Content, 2) {
		switch key, err := d.visit(pair[0]); {
		case err != nil:
			return err
		case key.ShortTag() != "!!merge":
			taken[strings.ToLower(key.Value)] = true
			f(key.Value, pair[1])
		case pair[1].Kind == yaml.SequenceNode:
			merged, above = slices.Concat(pair[1].Content, merged), maps.Clone(taken)
		default:
			merged, above = slices.Concat(pair[1:], merged), maps.Clone(taken)
		}
	}
	for _, m := range merged {
		before := maps.Clone(taken)
		if err := d.eachKey(m, func(key string, value *yaml.Node) {
			if k := strings.ToLower(key); above[k] {
				d.disputed = append(d.disputed, key)
			} else if !before[k] {
				taken[k] = true
				f(key, value)
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// appendItems appends the text of a value, or of each item of a list. The text stays as it is
// written, unless typed is set.
func (d *document) appendItems(items []string, n *yaml.Node, typed bool) ([]string, error) {
	n, err := d.visit(n)
	switch {
	case err != nil || isNull(n):
		return items, err
	case n.Kind == yaml.MappingNode && len(n.Content) > 0:
		return nil, errors.New("a single value is expected")
	case n.Kind == yaml.ScalarNode && typed:
		return append(items, typedText(n)), nil
	case n.Kind == yaml.ScalarNode:
		var s string
		err := n.Decode(&s)
		return append(items, s), err
	}
	for _, item := range n.Content {
		if items, err = d.appendItems(items, item, typed); err != nil {
			return nil, err
		}
	}
	return items, nil
}

// typedText returns a number or a boolean as a flag would have it.
func typedText(n *yaml.Node) string {
	switch strings.ToLower(n.Value) {
	case "y", "yes", "on":
		return "true"
	case "n", "no", "off":
		return "false"
	}
	return decodedText(n)
}

// decodedText returns the value that YAML 1.2 gives a scalar.
func decodedText(n *yaml.Node) string {
	var v any
	if n.Decode(&v) != nil {
		return n.Value
	}
	if f, ok := v.(float64); ok && f == math.Trunc(f) { // a whole number with an exponent
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return fmt.Sprint(v)
}

// syntaxHint names a likely cause of a syntax error: what a copy from a web page leaves in a file.
func syntaxHint(text string) string {
	for i, line := range strings.Split(text, "\n") {
		var hint string
		switch line = strings.TrimLeft(line, " "); {
		case strings.HasPrefix(line, "\t"):
			hint = "begins with a tab: use spaces"
		case strings.HasPrefix(line, "```"):
			hint = "is a fence of Markdown: remove it"
		case strings.Contains(line, "\u00a0") && !strings.HasPrefix(line, "#"):
			hint = "has a no-break space: use a normal one"
		default:
			continue
		}
		return fmt.Sprintf(" (line %d %s)", i+1, hint)
	}
	return ""
}
