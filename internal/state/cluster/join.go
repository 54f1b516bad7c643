package cluster

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/internal/state/history"
)

// The messages of autopilot (docs/format/progress.md). None of them is replicated.

// MaxJoinerID is the highest ID that a joiner draws. Raft reserves some above it.
const MaxJoinerID ID = 1<<63 - 1

// ErrStarting is the response of a process that still reads its data.
var ErrStarting = errors.New("the member is starting")

// ErrNoPresence is the error for a process that does not know the question for its Presence.
var ErrNoPresence = errors.New("it runs etcd, or a cairn without autopilot")

// Presence is what the process at a peer URL tells a joiner, which is a process without data.
type Presence struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	// Token is a checksum of --initial-cluster-token.
	Token string `json:"token"`
	// List is a checksum of --initial-cluster, on a joiner that may found a cluster.
	List string `json:"list,omitempty"`
	// Seen is the cluster that a joiner has seen at work.
	Seen ID `json:"seen,omitempty"`
	// Knows has peer URLs of possible members and spares.
	Knows []string `json:"knows,omitempty"`

	// The other fields are empty on a joiner.
	Cluster ID               `json:"cluster,omitempty"`
	Members []Member         `json:"members,omitempty"`
	Holds   history.Position `json:"holds,omitzero"`
	// ClusterToken is Charter.Token.
	ClusterToken string `json:"clusterToken,omitempty"`
	// Last is the last entry in the log, committed or not.
	Last Progress `json:"last,omitzero"`
	// Dropped has the peer URLs that this member has removed by force and still calls, and those
	// that it had itself at that time.
	Dropped []string `json:"dropped,omitempty"`
	// Met are the members of which it knows that they have had a log.
	Met []ID `json:"met,omitempty"`
	// LeadTerm is 0 unless this member leads.
	LeadTerm uint64 `json:"leadTerm,omitempty"`
	// Founding is set while the member has only the first members, and has seen no election.
	Founding bool `json:"founding,omitempty"`
}

// Offer describes the data of "restore --if-empty", with which no member has started yet.
type Offer struct {
	Cluster ID       `json:"cluster"`
	Me      ID       `json:"me"`
	Members []Member `json:"members"`
	// Data is the checksum of the restored data: history.Log.Data.
	Data history.ID `json:"data,omitempty"`
	// Archive is set if the data come from an archive.
	Archive bool `json:"archive,omitempty"`
}

// JoinRequest asks the leader for a place in the cluster. A repetition has no second effect.
type JoinRequest struct {
	Cluster  ID       `json:"cluster"`
	ID       ID       `json:"id"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	Zone     string   `json:"zone,omitempty"`
	// Listed is set if the joiner is in its own --initial-cluster.
	Listed bool `json:"listed,omitempty"`
	// Size is the number of voters up to which it joins, also beyond Charter.Size.
	Size int `json:"size"`
	// SizeFrom has the peer URLs in its list, if that has given the Size.
	SizeFrom []string `json:"sizeFrom,omitempty"`
	// Claim is the last JoinResponse.Claim, which the joiner has stored.
	Claim               int   `json:"claim,omitempty"`
	ReplaceAfterSeconds int64 `json:"replaceAfter"`
	// Readiness is a doctor.Readiness. No decision depends on it.
	Readiness json.RawMessage `json:"readiness,omitempty"`
}

// JoinResponse tells a joiner what it waits for.
type JoinResponse struct {
	Reason string `json:"reason"`
	// Spare is set if the cluster has no use for the joiner until a voter is gone.
	Spare bool `json:"spare,omitempty"`
	// Claim is the size that the cluster has with the joiner's predecessor. The joiner stores it
	// before that member is removed, so that an outdated list does not shrink the cluster.
	Claim int `json:"claim,omitempty"`
	// Removed tells the joiner to draw another ID.
	Removed bool `json:"removed,omitempty"`
}

// Condition is what a witness says of itself, for the decisions of the leader.
type Condition struct {
	Zone     string `json:"zone,omitempty"`
	Priority int    `json:"priority,omitempty"`
	Healthy  bool   `json:"healthy,omitempty"`
	// Offers is set if the member is willing to take over the leadership.
	Offers bool `json:"offers,omitempty"`
	// Reaches are the members that it has contact with.
	Reaches             []ID  `json:"reaches,omitempty"`
	ReplaceAfterSeconds int64 `json:"replaceAfter,omitempty"`
}

// ShareURL reports whether two lists have a URL in common.
func ShareURL(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool { return slices.Contains(b, u) })
}
