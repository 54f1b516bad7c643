package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// YAML returns the object in the style of kubectl.
func (o Object) YAML() string {
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	_ = encoder.Encode(yamlNode(o.Map(), 0)) // all texts are valid UTF-8
	_ = encoder.Close()
	return text.String()
}

// oldScalar matches the texts that have another type in YAML 1.1, which kubectl reads.
var oldScalar = regexp.MustCompile(
	`^(?i:y|yes|n|no|on|off|<<|[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+(\.[0-9_]*)?)$`)

func yamlNode(value any, depth int) *yaml.Node {
	node := &yaml.Node{Kind: yaml.ScalarNode}
	if depth > maxDepth {
		node.Style = yaml.FlowStyle
	}
	switch value := value.(type) {
	case map[string]any:
		node.Kind = yaml.MappingNode
		for _, name := range slices.Sorted(maps.Keys(value)) {
			node.Content = append(node.Content,
				yamlNode(name, depth), yamlNode(value[name], depth+1))
		}
	case []any:
		node.Kind = yaml.SequenceNode
		for _, item := range value {
			node.Content = append(node.Content, yamlNode(item, depth+1))
		}
	case string:
		node.Tag, node.Value = "!!str", value
		if needsQuotes(value) {
			node.Style = yaml.DoubleQuotedStyle
		}
	case nil:
		node.Value = "null"
	default:
		node.Value = fmt.Sprint(value)
	}
	return node
}

// needsQuotes covers the texts that the library would write in a form with another meaning.
func needsQuotes(text string) bool {
	unusual := func(r rune) bool { return r != '\n' && r != '\t' && !strconv.IsGraphic(r) }
	return strings.TrimLeft(text, "\n\t") != text || strings.ContainsFunc(text, unusual) ||
		oldScalar.MatchString(text)
}
