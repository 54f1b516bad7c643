package yaml

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// parse fills f through JSON, because client.Config names its keys in tags for JSON.
func parse(text []byte, f *file) error {
	var root yaml.Node
	if err := yaml.Unmarshal(text, &root); err != nil {
		return err
	}
	for _, top := range root.Content {
		dropRepeatedKeys(top)
	}
	var nodes map[string]yaml.Node
	if err := root.Decode(&nodes); err != nil {
		return err
	}
	values := map[string]any{}
	for key, node := range nodes {
		field, known := fieldOf(key)
		if !known {
			continue // the file may have the settings of its program, too
		}
		var err error
		if values[key], err = decode(&node, field.Type); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	asJSON, err := json.Marshal(values)
	if err != nil {
		return err
	}
	return json.Unmarshal(asJSON, f)
}

// dropRepeatedKeys keeps the last value of each key, as etcd's package does.
func dropRepeatedKeys(mapping *yaml.Node) {
	if mapping.Kind != yaml.MappingNode {
		return
	}
	last := map[string]int{}
	pairs := slices.Collect(slices.Chunk(mapping.Content, 2))
	for i, pair := range pairs {
		last[pair[0].Value] = i
	}
	mapping.Content = nil
	for i, pair := range pairs {
		if last[pair[0].Value] == i {
			mapping.Content = append(mapping.Content, pair...)
		}
	}
}

// fieldOf returns the field that package json would fill with a key.
func fieldOf(key string) (_ reflect.StructField, found bool) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[file]()) {
		if strings.EqualFold(key, cmp.Or(field.Tag.Get("json"), field.Name)) {
			return field, true
		}
	}
	return reflect.StructField{}, false
}

// decode reads a value as the type of its field. So "yes" is true for a switch, and a password
// stays as it was typed, also if it looks like a date or a number.
func decode(node *yaml.Node, as reflect.Type) (any, error) {
	switch as {
	case reflect.TypeFor[string](), reflect.TypeFor[[]string](), reflect.TypeFor[bool]():
		value := reflect.New(as).Interface()
		return value, node.Decode(value)
	}
	var value any
	if err := node.Decode(&value); err != nil {
		return nil, err
	}
	// A duration may be a text such as "5s". A number means nanoseconds.
	if text, isText := value.(string); isText && as == reflect.TypeFor[time.Duration]() {
		return time.ParseDuration(text)
	}
	return value, nil
}
