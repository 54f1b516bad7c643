package roster

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Stamp names settings without their values.
type Stamp struct {
	// Revision is one at which the keys were so: that of the change, or a later one.
	Revision int64 `json:"revision"`
	// Change is the revision of their last change, which "cairn undo" takes. It misses a deletion
	// that nobody has watched.
	Change int64   `json:"change"`
	Layers []Layer `json:"layers"` // a later one overrides an earlier one
}

// Layer names the settings below one prefix.
type Layer struct {
	Prefix string `json:"prefix"`
	ID     string `json:"id"`
}

// LayerOf takes the settings below a prefix, in the order of their keys. The ID comes from their
// names and revisions: with a hash of the values, a reader of the records could test a password.
func LayerOf(prefix string, settings []*mvccpb.KeyValue) Layer {
	sum := sha256.New()
	for _, kv := range settings {
		_, _ = fmt.Fprintf(sum, "%d %d %s", kv.ModRevision, len(kv.Key), kv.Key) // it cannot fail
	}
	return Layer{Prefix: prefix, ID: hex.EncodeToString(sum.Sum(nil)[:8])}
}

// ID returns that of the layer with a prefix, or "".
func (s *Stamp) ID(prefix string) string {
	if s == nil {
		return ""
	}
	for _, l := range s.Layers {
		if l.Prefix == prefix {
			return l.ID
		}
	}
	return ""
}

// Same reports whether both name the same keys, at whatever revision they were read.
func (s *Stamp) Same(other *Stamp) bool {
	return s != nil && other != nil && slices.Equal(s.Layers, other.Layers)
}

// SameKeys is Same, but a prefix without keys does not count.
func (s *Stamp) SameKeys(other *Stamp) bool {
	return s != nil && other != nil && s.hasAllOf(other) && other.hasAllOf(s)
}

var emptyID = LayerOf("", nil).ID

func (s *Stamp) hasAllOf(other *Stamp) bool {
	return !slices.ContainsFunc(other.Layers, func(l Layer) bool {
		return l.ID != emptyID && s.ID(l.Prefix) != l.ID
	})
}

// Prefixes returns those of the layers.
func (s *Stamp) Prefixes() (prefixes []string) {
	for _, l := range s.Layers {
		prefixes = append(prefixes, l.Prefix)
	}
	return prefixes
}

// IsAfter reports whether the settings have changed after a revision.
func (s *Stamp) IsAfter(revision int64) bool { return min(s.Change, s.Revision) > revision }
