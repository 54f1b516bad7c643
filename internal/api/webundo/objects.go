package webundo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// This file shows the objects of Kubernetes.

const (
	maxDiffLines = 30  // in one row of a preview
	maxLineBytes = 200 // of such a line
	maxKindBytes = 63
	maxYAMLLines = 15_000 // each takes about 2 KB of memory while it is made
)

type objectName struct {
	Kind      string `json:"kind"` // may be the resource if the object is encrypted
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// hasName reports whether each word of a text is the kind of an object, or the start of
// its namespace, its name, or its Helm release.
func hasName(key string, v intent.Verdict, text string) bool {
	o, release := nameOf(v.Root, key, v.Kind), v.Helm.Release
	if o == nil {
		return false
	}
	names := path.Join("/", o.Namespace, o.Name) + " " +
		path.Join("/", release.Namespace, release.Name)
	return !slices.ContainsFunc(strings.Fields(text), func(word string) bool {
		return !strings.EqualFold(o.Kind, word) && !strings.Contains(names, "/"+word)
	})
}

// nameOf returns nil without a root.
func nameOf(root kube.Root, key, kind string) *objectName {
	if root == "" {
		return nil
	}
	k := root.Parse(key)
	kind = strings.Clone(kind[:min(len(kind), maxKindBytes)])
	return &objectName{cmp.Or(kind, k.Kind().Name, k.Resource()), k.Namespace, k.Name}
}

// objectOf returns nil for a plain key.
func objectOf(s undo.Step) *objectName {
	for _, value := range [][]byte{s.Old.GetValue(), s.Now.GetValue()} {
		if root := intent.RootOf(s.Key, value); root != "" {
			return nameOf(root, s.Key, kube.Decode(value).Kind)
		}
	}
	return nil
}

// isNoise is true of a Lease or an Event, unless the prefix leads to it. They always differ.
func isNoise(s undo.Step, prefix []byte) bool {
	root := intent.RootOf(s.Key, cmp.Or(s.Old, s.Now).Value)
	return root != "" && len(prefix) <= len(root) && root.Parse(s.Key).IsNoise()
}

// decodedSize is that of the larger one of two values.
func decodedSize(a, b []byte) int { return max(len(kube.Expand(a)), len(kube.Expand(b))) }

// isTooLarge reports whether the YAML of a value would take too much of the member's memory.
func isTooLarge(value []byte) bool {
	if len(kube.Expand(value)) > intent.MaxDecoded {
		return true
	}
	object, _ := manifest.Decode(value) // an error takes one line
	text, lines := object.Brief().JSON(), 0
	for _, begin := range []string{",", "{", "[", `\n`} {
		lines += bytes.Count(text, []byte(begin))
	}
	return lines > maxYAMLLines
}

// shortDiff leaves out the status if more than that differs.
func shortDiff(before, after []byte) (lines []string) {
	if isTooLarge(before) || isTooLarge(after) {
		return nil
	}
	var all []string
	if a, b := intent.Content(before), intent.Content(after); a != nil && b != nil {
		all = manifest.Diff(a.JSON(), b.JSON())
	}
	if all == nil {
		all = manifest.Diff(before, after)
	}
	for i, line := range all {
		if i == maxDiffLines {
			return append(lines, "  ...")
		}
		if len(line) > maxLineBytes {
			line = strings.ToValidUTF8(line[:maxLineBytes], "") + "..."
		}
		lines = append(lines, line)
	}
	return lines
}

type decoded struct {
	Before   string   `json:"before"`
	After    string   `json:"after"`
	Diff     []string `json:"diff,omitempty"`
	TooLarge bool     `json:"too_large,omitempty"`
}

// decode returns the YAML of the values in the request. It reads no key.
func decode(_ context.Context, _ *session, q *request) (any, error) {
	out := decoded{TooLarge: isTooLarge(q.Before) || isTooLarge(q.After)}
	if !out.TooLarge {
		out.Before, out.After = manifest.Texts(q.Before, q.After)
	}
	if !out.TooLarge && q.Before != nil && q.After != nil {
		out.Diff = shortDiff(q.Before, q.After)
	}
	return out, nil
}

// pausingCommand returns the command for a plan that needs a pause of the controllers, or "". The
// console makes no pause: that can take longer than a request may.
func pausingCommand(plan *undo.Plan, at, previewed int64) string {
	c, _ := plan.Caution()
	if !c.NeedsPause {
		return ""
	}
	if c.Lost == nil {
		c.Lost = []kube.Key{c.Top}
	}
	var lines []string
	for _, objects := range undo.ByNamespace(c.Lost) {
		lines = append(lines, fmt.Sprint("cairn kube undo ", kube.Arguments(objects...),
			c.Root.Flag(), " --at rev:", at, " --previewed rev:", previewed))
	}
	return strings.Join(lines, "; ")
}

// pageWording has no flags, because the page has a box to tick for each object.
var pageWording = undo.Wording{Exclusion: "do not tick it"}
