package machine

import (
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The mirror shows the v2 keys below a prefix of the v3 keyspace. One entry changes a v2 key and
// its copy together. Clients cannot write below the prefix. The prefix is part of the replicated
// state, so that all members agree on it.

// MirrorRecord is the path of the record that stores the prefix. A v2 request that sets this path
// changes the prefix.
const MirrorRecord = "/3/mirror"

func mirrorRange(prefix string) wire.Range { return wire.Range{Lo: prefix + "/", Hi: prefix + "0"} }

// MirrorRange has the keys of the mirror, if there is one.
func (v *View) MirrorRange() wire.Range { return mirrorRange(v.Mirror) }

func errMirrored(prefix string) error {
	return status.Errorf(codes.PermissionDenied,
		"cairn: keys below %q mirror those of the v2 API and are changed through it alone",
		prefix+"/")
}

func openMirror(v *v2tree.View) string {
	prefix, _ := v.Record(MirrorRecord)
	return prefix
}

func (m *Machine) mirrorCommand(q ownRequest) (Result, error) {
	if q.Method == wire.V2Put {
		q.result.Err = m.setMirror(q.Val)
	} else {
		m.v2(&q.V2Request, &q.result) // all releases treat it like any other path
	}
	return q.result, nil
}

// setMirror moves the mirror to another prefix. An empty prefix ends it.
func (m *Machine) setMirror(prefix string) error {
	if prefix == m.mirror {
		return nil
	}
	if prefix != "" {
		taken := m.mirror != "" && (strings.HasPrefix(prefix+"/", m.mirror+"/") ||
			strings.HasPrefix(m.mirror+"/", prefix+"/"))
		if taken || m.kv.Peek().Count(mirrorRange(prefix)) > 0 {
			return status.Errorf(codes.FailedPrecondition,
				"cairn: the v2 keys cannot be mirrored below %q: there are keys already",
				prefix+"/")
		}
	}
	if err := m.tree.SetRecord(m.batch, v2tree.Change{Path: MirrorRecord, Value: prefix}, nil,
		v2tree.Condition{}); err != nil {
		return err
	}
	if m.mirror != "" {
		m.endKeys(mirrorRange(m.mirror), endings.Deleted)
	}
	m.mirror = prefix
	if prefix != "" {
		m.tree.View().All(func(n *v2tree.Node) bool {
			m.mirrorNode(n)
			return true
		})
	}
	return nil
}

// mirrorEvents repeats changes of v2 keys in the mirror.
func (m *Machine) mirrorEvents(events []*v2tree.Event) {
	if m.mirror == "" {
		return
	}
	for _, e := range events {
		switch {
		case e.Action == v2tree.Internal || e.Refresh:
		case e.Action.Removes():
			path, cause := m.mirror+e.Node.Path, endings.Deleted
			if e.Action == v2tree.Expire {
				cause = endings.Expired
			}
			if e.Node.Dir {
				m.endKeys(mirrorRange(path), cause)
			} else {
				m.endKeys(wire.One(path), cause)
			}
		default:
			m.mirrorNode(e.Node)
		}
	}
}

// mirrorNode copies one node to the mirror. The mirror has no directories: a directory that
// replaces a key deletes the key's copy.
func (m *Machine) mirrorNode(n *v2tree.Node) {
	if n.Dir {
		m.endKeys(wire.One(m.mirror+n.Path), endings.Deleted)
	} else {
		m.kv.Put(m.batch, []byte(m.mirror+n.Path), []byte(n.Value), 0)
	}
}

// Reach says which nodes a change of the v2 keyspace may affect.
type Reach int

// The values of Reach.
const (
	KeyAlone    Reach = iota // only the node at the path
	Below                    // only the nodes below the path
	KeyAndBelow              // the node and everything below it
)

// MirrorNeeds returns the v3 permissions that a change of v2 keys needs if the v2 keys are mirrored
// below prefix.
func MirrorNeeds(prefix, path string, reach Reach) (needs []auth.Need) {
	path = prefix + strings.TrimSuffix(path, "/")
	if reach != Below {
		needs = append(needs, auth.Write(wire.One(path)))
	}
	if reach != KeyAlone {
		needs = append(needs, auth.Write(mirrorRange(path)))
	}
	return needs
}

// mayPut returns an error if the key belongs to the mirror.
func (m *Machine) mayPut(key []byte) error {
	if m.mirror != "" && mirrorRange(m.mirror).Contains(wire.BytesString(key)) {
		return errMirrored(m.mirror)
	}
	return nil
}

// mayDelete returns an error if the range overlaps the mirror, even if it contains no key there.
func (m *Machine) mayDelete(d *wire.DeleteRequest) error {
	if m.mirror == "" {
		return nil
	}
	if wire.ParseRange(d.Key, d.End).Overlaps(mirrorRange(m.mirror)) {
		return errMirrored(m.mirror)
	}
	return nil
}
