package v2tree

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Node is a key or a directory. It is never changed in place.
type Node struct {
	Path     string
	Dir      bool
	Value    string
	Created  uint64 // index of its creation
	Modified uint64 // index of its last change
	Expires  int64  // Unix time in nanoseconds; 0 for no expiration
}

// Permanent is the Unix time of the year 2000, in nanoseconds. An earlier expiration means that the
// node does not expire (P-33).
const Permanent = 946684800 * 1e9

// expiration returns nanos, or 0 if the node does not expire.
func expiration(nanos int64) int64 {
	if nanos < Permanent {
		return 0
	}
	return nanos
}

// fieldBytes is enough for the tags and numbers of a node, or of an event.
const fieldBytes = 48

// size returns an upper bound for a node within an encoded event.
func (n *Node) size() int {
	if n == nil {
		return 0
	}
	return len(n.Path) + len(n.Value) + fieldBytes
}

// append encodes a node without its path (docs/format/v2.md).
func (n *Node) append(b []byte) []byte {
	b = slices.Grow(b, len(n.Value)+fieldBytes)
	if n.Dir {
		b = wire.AppendUint(b, 1, 1)
	}
	if n.Value != "" {
		b = protowire.AppendTag(b, 2, protowire.BytesType)
		b = protowire.AppendString(b, n.Value)
	}
	b = wire.AppendUint(b, 3, n.Created)
	b = wire.AppendUint(b, 4, n.Modified)
	return wire.AppendUint(b, 5, uint64(n.Expires))
}

var errMalformed = errors.New("tree: malformed record")

func parseNode(path string, b []byte) (*Node, error) {
	n := &Node{Path: path}
	for len(b) > 0 {
		num, typ, k := protowire.ConsumeTag(b)
		if k < 0 {
			return nil, errMalformed
		}
		b = b[k:]
		switch {
		case typ == protowire.VarintType:
			v, k := protowire.ConsumeVarint(b)
			if k < 0 {
				return nil, errMalformed
			}
			b = b[k:]
			switch num {
			case 1:
				n.Dir = v != 0
			case 3:
				n.Created = v
			case 4:
				n.Modified = v
			case 5:
				n.Expires = int64(v)
			}
		case typ == protowire.BytesType && num == 2:
			v, k := protowire.ConsumeString(b)
			if k < 0 {
				return nil, errMalformed
			}
			n.Value, b = v, b[k:]
		default:
			return nil, fmt.Errorf("%w: field %d", errMalformed, num)
		}
	}
	return n, nil
}
