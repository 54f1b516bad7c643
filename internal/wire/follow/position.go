package follow

import (
	"fmt"
	"strconv"
	"strings"
)

// Position is a point in the history of a cluster.
type Position struct {
	Cluster uint64 `json:"cluster,omitempty"` // 0 if it is not known
	// History is the ID of one line of writes. A founding, a restore and a recovery each begin one.
	// It is empty if the server does not tell it, as etcd.
	History  string `json:"history,omitempty"`
	Revision int64  `json:"revision"`
}

// IsGone reports whether the position of a linearizable read shows that p's history has ended.
func (p Position) IsGone(now Position) bool {
	otherCluster := p.Cluster != 0 && now.Cluster != 0 && p.Cluster != now.Cluster
	otherHistory := p.History != "" && now.History != "" && p.History != now.History
	return otherCluster || otherHistory || now.Revision < p.Revision
}

// Fork is the last revision of an earlier history that a later one has.
type Fork struct {
	History  string // empty for data of etcd
	Revision int64
}

// Present is the position of a linearizable read, with the histories that lead to it.
type Present struct {
	Position
	Forks []Fork // the parent first
}

// Answer is that of Present.Contains.
type Answer int

// The values of Answer.
const (
	Unknown Answer = iota
	Yes
	No
)

func (a Answer) String() string { return [...]string{"unknown", "yes", "no"}[a] }

// Contains tells whether a position is in the past of the present one, or is that one. The present
// must have been read later than the position.
func (now Present) Contains(p Position) Answer {
	fork, isAncestor := now.ForkOf(p.History)
	switch {
	case isAncestor && p.Revision <= fork: // also with another ID of the cluster
		return Yes
	case p.IsGone(now.Position):
		return No
	case p.History != "" && p.History == now.History:
		return Yes
	}
	return Unknown
}

// ForkOf returns the last revision of an earlier history that the present one has.
func (now Present) ForkOf(history string) (revision int64, ok bool) {
	for _, f := range now.Forks {
		if history != "" && f.History == history {
			return f.Revision, true
		}
	}
	return 0, false
}

// A client asks for the history with this gRPC metadata, in a Range or a Watch. A member answers
// with the same name in the header of its response: see docs/format/history.md#for-clients.
const (
	HistoryKey     = "cairn-history"
	HistoryVersion = "1"
)

// HistoryHeader returns the answer of a member.
func HistoryHeader(history string, forks []Fork) string {
	text := []byte(HistoryVersion + " " + history)
	for _, f := range forks {
		text = fmt.Appendf(text, " %s:%d", f.History, f.Revision)
	}
	return string(text)
}

// ParseHistoryHeader takes the values of HistoryKey in a response. Without one that it understands,
// the history is empty.
func ParseHistoryHeader(values []string) (history string, forks []Fork) {
	if len(values) == 0 {
		return "", nil
	}
	fields := strings.Fields(values[0])
	if len(fields) < 2 || fields[0] != HistoryVersion {
		return "", nil
	}
	for _, field := range fields[2:] {
		id, number, _ := strings.Cut(field, ":")
		revision, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return "", nil
		}
		forks = append(forks, Fork{id, revision})
	}
	return fields[1], forks
}
