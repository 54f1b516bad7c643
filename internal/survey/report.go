// Package survey has the reports of members, and what follows from them for a start or a recovery.
// A report describes the member itself and its connections to the other members.
//
// It must never send a request to a member, and stores nothing: its callers make the visits.
package survey

import (
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Path is the HTTP path of a member's report.
const Path = "/cairn/report"

// The servers that a member may run.
const (
	Cairn = "cairn"
	Etcd  = "etcd"
)

// Alarm is how a report names an alarm of a member.
func Alarm(kind, member string) string { return kind + " of member " + member }

// Report is the state of one member, and of its connections to the others. IDs are in hex, as in a
// member list.
type Report struct {
	Member         string    `json:"member"`
	Name           string    `json:"name"`
	Cluster        string    `json:"cluster"`
	Server         string    `json:"server"` // Cairn or Etcd
	Version        string    `json:"version"`
	ClusterVersion string    `json:"clusterVersion"`
	Now            time.Time `json:"now"`

	// Release is the version of cairn itself, and Protocol its protocol level. Version is that of
	// the API. An etcd sends neither.
	Release  string `json:"release,omitempty"`
	Protocol int    `json:"protocol,omitempty"`
	// ClusterProtocol is the level that the cluster uses. An etcd does not send it.
	ClusterProtocol int `json:"clusterProtocol,omitempty"`

	Holds   string   `json:"holds,omitempty"`   // its history and revision, for people
	Awaited []string `json:"awaited,omitempty"` // the voters that its older copy waits for
	Move    *Move    `json:"move,omitempty"`

	// Gate is zero for a member that serves, and for an etcd.
	Gate Gate `json:"gate,omitzero"`
	// SecondClusters has the peer URLs of callers that say in vain that this member was removed.
	SecondClusters []string `json:"secondClusters,omitempty"`
	// RemovedServing has the peer URLs at which the cluster from before a recovery has a quorum.
	RemovedServing []string `json:"removedServing,omitempty"`

	// Position is Holds for programs. It is nil for an etcd.
	Position *history.Position `json:"position,omitempty"`
	// Last is the last entry in its log. Only a visit to the peer port learns it.
	Last cluster.Progress `json:"-"`
	// ArchiveLead is known only while the member has no leader.
	ArchiveLead ArchiveLead `json:"archiveLead,omitzero"`

	Leader   string `json:"leader,omitempty"` // empty if none is known
	IsLeader bool   `json:"isLeader,omitempty"`
	Learner  bool   `json:"learner,omitempty"`
	Term     uint64 `json:"term"`
	Commit   uint64 `json:"commit"`
	Applied  uint64 `json:"applied"`

	// Guest is set for a learner beside an etcd. It raises no alarm, so Damaged tells that it has
	// found its data to be wrong.
	Guest   bool `json:"guest,omitempty"`
	Damaged bool `json:"damaged,omitempty"`
	// LogDamaged is set while its next start would fail at its log.
	LogDamaged bool `json:"logDamaged,omitempty"`
	// DatabaseFull is set if it refuses writes beside an etcd, in the place of the alarm NOSPACE.
	// Incomparable are the members that its comparisons keep missing.
	DatabaseFull bool     `json:"databaseFull,omitempty"`
	Incomparable []string `json:"incomparable,omitempty"`

	Health  *Health  `json:"health,omitempty"`  // nil for an etcd
	Failure string   `json:"failure,omitempty"` // why the member cannot write
	Alarms  []string `json:"alarms,omitempty"`  // as Alarm names them
	// Downgrade is the version that the cluster goes back to; empty if it does not.
	Downgrade string `json:"downgrade,omitempty"`
	DiskFree  uint64 `json:"diskFreeBytes"`
	DiskSize  uint64 `json:"diskSizeBytes,omitempty"` // 0 if not known
	DiskDir   string `json:"diskDir,omitempty"`       // on the fuller of the member's disks
	DiskFull  bool   `json:"diskFull,omitempty"`      // so that the member refuses writes
	InUse     int64  `json:"inUseBytes"`
	Size      int64  `json:"sizeBytes"`
	Quota     int64  `json:"quotaBytes"` // 0 for no quota
	Sync      Sync   `json:"sync"`

	Uptime   float64 `json:"uptimeSeconds,omitempty"`
	Clients  int64   `json:"clients,omitempty"`  // open connections
	Watchers int64   `json:"watchers,omitempty"` // of the v3 API
	// CertEnds is when the first certificate of the member expires; zero without TLS.
	CertEnds     time.Time     `json:"certificateEnds,omitzero"`
	Certificates []Certificate `json:"certificates,omitempty"`

	Heartbeat float64  `json:"heartbeatSeconds,omitempty"`
	History   *History `json:"history,omitempty"` // nil if not known
	Archive   *Archive `json:"archive,omitempty"` // nil without --archive

	// Index and EtcdSize are zero for an etcd. EtcdSize is an estimate of the file that an etcd
	// needs for the same data.
	Index    Index `json:"index,omitzero"`
	EtcdSize int64 `json:"etcdSizeBytes,omitempty"`

	Autopilot *Autopilot `json:"autopilot,omitempty"`

	Undo UndoReach `json:"undo,omitzero"` // zero for an etcd

	Waiting []Waiting `json:"waiting,omitempty"` // for each queue, the longest first

	// RefusedFiles has the errors of changed files that the member cannot use, by their kind.
	RefusedFiles map[string]string `json:"refusedFiles,omitempty"`
	// FailedLogins counts, by host, the failed logins that have followed each other closely until
	// now. Each user can read a report, so it names no user.
	FailedLogins map[string]int `json:"failedLogins,omitempty"`
	// RefusedTokens counts, by host, the seconds in which one and the same token was refused.
	RefusedTokens map[string]int `json:"refusedTokens,omitempty"`
	// DefaultURLs is set if a remote caller gets its own endpoint in the place of a loopback URL of
	// this member. MisledHost is the last remote caller that has got one, of any member.
	DefaultURLs bool   `json:"defaultClientURLs,omitempty"`
	MisledHost  string `json:"misledHost,omitempty"`
	// TokenKey is equal for members that accept each other's tokens. It is empty without users.
	TokenKey string `json:"tokenKey,omitempty"`
	// NeedsInit is set while a cluster of "cairn cluster new" has no authentication.
	NeedsInit bool `json:"needsInit,omitempty"`
	// UnusedPassword is set if the member serves without users, and has a password for root.
	UnusedPassword bool `json:"unusedPassword,omitempty"`
	// FullestPrefix is the highest use of the quota of a prefix, in percent. Each user can read a
	// report, so it names no prefix.
	FullestPrefix int `json:"fullestPrefixPercent,omitempty"`
	// LastBackup is when the member has last sent a whole snapshot to a client, since its start.
	LastBackup time.Time `json:"lastBackup,omitzero"`

	// PeerRisks are ways to take the member's data through its peer port.
	PeerRisks []string `json:"peerRisks,omitempty"`
	PeerPort  PeerPort `json:"peerPort,omitempty"`

	Members []Member `json:"members"`
	Peers   []Peer   `json:"peers,omitempty"`
}

// PeerPort says who gets data at the peer port of a member.
type PeerPort string

// The values of PeerPort.
const (
	PeerPortClosed        PeerPort = "closed"         // members, or this machine if it has no users
	PeerPortOpen          PeerPort = "open"           // everybody, as at the client port
	PeerPortBypassesUsers PeerPort = "bypasses-users" // everybody, although clients need a user
)

// Program names the program of the member and its version.
func (r *Report) Program() string {
	switch {
	case r.Server == Etcd:
	case r.Release != "":
		return fmt.Sprintf("%s %s (protocol %d)", r.Server, r.Release, r.Protocol)
	case r.Server == Cairn:
		return fmt.Sprintf("%s (protocol 1, API %s)", r.Server, r.Version)
	}
	return strings.TrimSpace(r.Server + " " + r.Version)
}

// Sync has the durations of the latest syncs of the log.
type Sync struct {
	Count   int     `json:"count"`
	P99     float64 `json:"p99Seconds"`
	Longest float64 `json:"longestSeconds"`
	Waiting float64 `json:"waitingSeconds,omitempty"` // for the write that is under way
}

// Member is one member in the member list of the log.
type Member struct {
	ID      string   `json:"id"`
	Name    string   `json:"name,omitempty"`
	Learner bool     `json:"learner,omitempty"`
	URLs    []string `json:"clientURLs,omitempty"`

	PeerURLs []string `json:"peerURLs,omitempty"`
	// AutoPromote is set for a learner that should become a voter.
	AutoPromote bool `json:"autoPromote,omitempty"`
}

// Peer is the connection of a member to another one.
type Peer struct {
	ID        string    `json:"id"`
	Active    bool      `json:"active"`
	Since     time.Time `json:"since,omitzero"` // time since which the connection works
	RoundTrip float64   `json:"roundTripSeconds"`
	ClockLag  float64   `json:"clockLagSeconds"` // how far the peer's clock is behind
	LastError string    `json:"lastError,omitempty"`
	// Fault is the code of LastError, if it has one.
	Fault wire.LinkFault `json:"fault,omitempty"`
	// OtherHistory is what the peer holds, if that conflicts with the data of this member.
	OtherHistory string `json:"otherHistory,omitempty"`
}

// Visit is one request for a report, and its result.
type Visit struct {
	Endpoint string
	Member   string  // ID of the member, if another member has asked it at its peer port
	Report   *Report // nil if there was no response
	Err      error   // reason for that
	SpareOf  string  // ID of the cluster, if a spare has answered
	// ClockLag is how far the member's clock is behind the clock of this computer. The error is at
	// most half of Took, the duration of the request.
	ClockLag time.Duration
	Took     time.Duration
	CertEnds time.Time // expiration of the endpoint's certificate; zero without TLS

	// Only a survey of the peer ports has the following fields.
	Fault  wire.LinkFault // the code of Err
	Knows  []string       // as in cluster.Presence
	Quorum bool           // the member has served a linearizable read
}

// ByPeer reports whether another member has made the visit, at the peer port.
func (v Visit) ByPeer() bool { return v.Member != "" }
