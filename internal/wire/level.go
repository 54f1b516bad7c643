package wire

import (
	"slices"
)

// Level is the version of the protocol between members of cairn. Each member announces its level.
// docs/format/peer.md lists what each level adds.
type Level int

// The protocol levels.
const (
	// Level0 reads v2 requests only without a Range around them.
	Level0 Level = iota
	// Level1 reads v2 requests in a Range, request IDs, numbered proposals and snapshots in pieces.
	Level1
	// Level2 compares digests, follows etcd's rule for alarms beside an etcd, and stops at a Range
	// that it does not know.
	Level2
	// Level3 knows histories. From this level on, a cluster uses a level only after "upgrade
	// finish": see machine.View.Level.
	Level3
	// Level4 knows that a leader renews leases in its memory. Lower levels count from the last
	// renewal in the log.
	Level4
	// Level5 gives the workers of queues room beyond a quota.
	Level5

	// CurrentLevel is the level of this program.
	CurrentLevel = Level5
)

const (
	// Fields from firstOwnField on belong to cairn in all messages of etcd.
	firstOwnField = 70000
	// fieldCountsInV2 marks a command that takes an index of the v2 API, as it does on level 0.
	fieldCountsInV2 = 70001
)

// HasOwnField reports whether a message of etcd has a field that belongs to cairn.
func HasOwnField(body []byte) bool {
	for r := (fieldReader{b: body}); r.next(); {
		if r.num >= firstOwnField {
			return true
		}
	}
	return false
}

// CountsInV2 reports whether WithV2Count has marked the body of a command.
func CountsInV2(body []byte) bool {
	for r := (fieldReader{b: body}); r.next(); {
		if r.num == fieldCountsInV2 {
			return true
		}
	}
	return false
}

// WithV2Count returns a marked copy of the body of a KindMemberAttrSet or KindClusterVersionSet.
func WithV2Count(body []byte) []byte { return AppendUint(slices.Clip(body), fieldCountsInV2, 1) }

// FirstKind returns the number of the first field of a command. For a v2 request it tells the form:
// KindV2 for that of level 0, KindRange for that of later levels.
func FirstKind(command []byte) Kind {
	if r := (fieldReader{b: command}); r.next() {
		return Kind(r.num)
	}
	return KindNone
}

// ChangesCluster reports whether a command sets the URLs of a member or the cluster version.
func (k Kind) ChangesCluster() bool { return k == KindMemberAttrSet || k == KindClusterVersionSet }
