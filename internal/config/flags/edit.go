package flags

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// File is a configuration file for commands that change it. The zero File has no options.
type File struct {
	Text []byte // in UTF-8
	// Entries are those of the top level, by their keys in small letters.
	Entries map[string]Entry

	name    string
	values  map[string]string
	written []*yaml.Node // the keys and values of the top level, in turn
}

// Entry is a key with its value.
type Entry struct {
	YAML string // whole lines, without aliases
	// Meaning is equal for values that differ only in quotes, folding or comments.
	Meaning string
}

// ParseFile reads a text as a member does. The name is for errors.
func ParseFile(name string, text []byte) (File, error) {
	f := File{Text: textfile.Decode(text), Entries: map[string]Entry{}, name: name}
	root, err := parseYAML(name, f.Text)
	if err != nil {
		return File{}, err
	}
	p := newParser()
	err = cmp.Or(p.readKeys(nil, root), f.readEntries(root))
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", name, err)
	}

	f.values = p.texts
	if len(root.Content) > 0 {
		f.written = root.Content[0].Content
	}
	return f, nil
}

// Value returns an option as its flag would have it, and whether the file sets it.
func (f File) Value(option string) (value string, set bool) {
	value, set = f.values[option]
	return value, set
}

func (f File) readEntries(root *yaml.Node) error {
	var d document
	nodes := map[string]*yaml.Node{}
	err := d.eachKey(root, func(key string, value *yaml.Node) { nodes[key] = value })
	if err != nil {
		return err
	}

	for _, spelling := range slices.Sorted(maps.Keys(nodes)) { // the order of readKeys
		var meaning, text strings.Builder
		value, err := d.expand(nodes[spelling], &meaning)
		if err != nil {
			return err
		}
		key, encoder := strings.ToLower(spelling), yaml.NewEncoder(&text)
		encoder.SetIndent(2)
		err = cmp.Or(encoder.Encode(map[string]*yaml.Node{key: value}), encoder.Close())
		if err != nil {
			return err
		}
		f.Entries[key] = Entry{YAML: text.String(), Meaning: meaning.String()}
	}
	return nil
}

// expand returns a copy of a node without aliases, and writes its Entry.Meaning.
func (d *document) expand(n *yaml.Node, meaning *strings.Builder) (*yaml.Node, error) {
	n, err := d.visit(n)
	if err != nil {
		return nil, err
	}
	expanded := *n
	expanded.Anchor, expanded.FootComment, expanded.Content = "", "", nil
	fmt.Fprintf(meaning, "%d %d %q ", n.Kind, len(n.Content), n.Value)
	for _, child := range n.Content {
		child, err = d.expand(child, meaning)
		if err != nil {
			return nil, err
		}
		expanded.Content = append(expanded.Content, child)
	}
	return &expanded, nil
}

// With returns the file with one entry, such as "name: m1", replaced or added. All other text
// stays. It fails unless a member reads the result as this file with only that change.
func (f File) With(entry string) (File, error) {
	change, err := ParseFile(f.name, []byte(entry))
	if err != nil {
		return f, err
	}
	want := maps.Collect(maps.All(f.Entries))
	maps.Copy(want, change.Entries)
	if sameMeaning(f.Entries, want) {
		return f, nil
	}

	entry = strings.TrimSuffix(entry, "\n")
	start, limit, found := f.locate(change.Entries)
	text := []byte(entry)
	if !found {
		text = []byte("\n" + entry + "\n")
	}
	// A node has a position, but no end. So the parser judges each place where a value can end.
	for end := start; end <= limit; end++ {
		if end < limit && !strings.ContainsRune(" \t\r\n,}", rune(f.Text[end])) {
			continue
		}
		result, err := ParseFile(f.name, slices.Concat(f.Text[:start], text, f.Text[end:]))
		if err == nil && sameMeaning(result.Entries, want) && !f.quotesComment(end) {
			return result, nil
		}
	}
	return f, fmt.Errorf("%s: cannot change one option without changing others. Write this into "+
		"the file, and run the command again: %s", f.name, entry)
}

func sameMeaning(a, b map[string]Entry) bool {
	return maps.EqualFunc(a, b, func(x, y Entry) bool { return x.Meaning == y.Meaning })
}

// quotesComment reports whether a part of a value looks like a comment from an offset on.
func (f File) quotesComment(offset int) bool {
	rest := bytes.TrimLeft(f.Text[offset:], " \t")
	if !bytes.HasPrefix(rest, []byte("#")) {
		return false
	}
	longer, err := ParseFile(f.name, slices.Concat(f.Text[:offset], []byte(" #"), rest))
	return err != nil || !sameMeaning(longer.Entries, f.Entries)
}

// locate returns the offsets of the last key that one of the entries replaces, and of the key after
// it. The end of the file stands for a missing key.
func (f File) locate(entries map[string]Entry) (start, next int, found bool) {
	next = len(f.Text)
	for i := len(f.written) - 2; i >= 0; i -= 2 {
		start = offsetOf(f.Text, f.written[i])
		_, found = entries[strings.ToLower(f.written[i].Value)]
		if found {
			return start, next, true
		}
		next = start
	}
	return len(f.Text), len(f.Text), false
}

// offsetOf counts lines and columns as the parser does.
func offsetOf(text []byte, n *yaml.Node) int {
	line, column := 1, 1
	for offset, r := range string(text) {
		switch {
		case line == n.Line && column == n.Column:
			return offset
		case bytes.HasPrefix(text[offset:], []byte("\r\n")):
		case strings.ContainsRune("\r\n\u0085\u2028\u2029", r):
			line, column = line+1, 1
		default:
			column++
		}
	}
	return len(text)
}
