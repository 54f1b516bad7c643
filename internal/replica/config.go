package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/notes"
)

// Raft has the options of raft.
type Raft = node.Settings

// Settings are the options of a member that the replica needs. The host passes them on.
type Settings struct {
	Raft
	// Name and ClientURLs are what the member publishes of itself.
	Name       string
	ClientURLs []string
	// Version is the version of this server, x.y.z.
	Version string
	// MaxRequestBytes is the size of the largest command that Admit accepts.
	MaxRequestBytes int
	// QuotaBytes bounds the bytes in use of the database; 0 or below stands for no quota.
	QuotaBytes int64
	// IndexLimits bound the memory of the index.
	IndexLimits quota.IndexLimits
	// FlushBytes is how many bytes of applied entries make a flush of the database due; 0 stands
	// for 48 MiB.
	FlushBytes int64
	// Mirror is the prefix below which the leader has the keys of the v2 API mirrored in the
	// keyspace; "" stands for no mirror, nil for leaving it as it is.
	Mirror *string
	// DowngradeEvery is the time between two looks at whether all members have the version that a
	// downgrade goes to (--downgrade-check-time).
	DowngradeEvery time.Duration
	// Retention is how much history the leader keeps.
	Retention Retention
	// CompareEvery is the time between two light checks (--compact-hash-check-time). With 0,
	// members compare their data only as CheckEvery and CheckAtStart say.
	CompareEvery time.Duration
	// CheckEvery is the time between two comparisons of the members' present data; 0 stands for
	// a time that follows the size (--corrupt-check-time).
	CheckEvery time.Duration
	// CheckAtStart is how large a database, in bytes, is compared with the others' after a start.
	CheckAtStart int64
	// StrictChecks refuses membership changes that endanger the quorum (--strict-reconfig-check).
	StrictChecks bool
	// NoWindow lets no write wait for its turn, for comparisons in tests.
	NoWindow bool
	// Archived keeps old log for the archive (--archive).
	Archived bool
	// RedirectClients lets a member that cannot serve send its clients away (--redirect-clients).
	RedirectClients bool
	Autopilot       Autopilot
	// ClockRevision is the clock for machine.RaiseRevision, as of the start of the member.
	ClockRevision int64
}

// Config is what a Replica starts with.
type Config struct {
	Settings
	ID cluster.ID
	// LargeBytes is the size of the database from which on a member that needs older entries gets
	// them from the disk, and no snapshot; 0 stands for 128 MiB.
	LargeBytes int64

	// HardState and Entries are what the log held. Start is the entry before the first one in
	// Entries.
	HardState *raftpb.HardState
	Entries   []*raftpb.Entry
	Start     Position
	// Remembered is the progress of the other members, from an earlier Witness.
	Remembered []cluster.Progress
	// Notes are those of the last run, from Shared.Notes.
	Notes notes.Notes
	// SinceDeepCheck is how long before this start the member had its last deep check.
	SinceDeepCheck time.Duration

	// BadData is Status.BadData of the last run.
	BadData bool
	// View is the state of the machine after the log was replayed up to Applied.
	View *machine.View
	// FirstID is where the IDs of this member's commands and reads begin. No other life of any
	// member may use them.
	FirstID uint64

	// ApplyGap replaces MaxApplyGap, unless it is 0.
	ApplyGap uint64
	// RequestTimeout bounds the wait for a command, a read or a renewal.
	RequestTimeout time.Duration
	// MaxAppends is the number of append jobs under way from which commands wait; 0 stands for 1.
	// See mayPropose.
	MaxAppends int
	// FlushEvery is after how long a flush is due for less than FlushBytes; 0 means 20 s.
	FlushEvery time.Duration

	Sabotage Sabotage
}

func (c *Config) node() node.Config {
	n := node.Config{
		Settings:   c.Raft,
		ID:         c.ID,
		FirstRead:  c.FirstID,
		Life:       c.FirstID,
		HardState:  c.HardState,
		ConfState:  c.View.Cluster.ConfState(),
		Start:      c.Start,
		Entries:    c.Entries,
		Applied:    c.View.Applied,
		Remembered: c.Remembered,
		FirstTerm:  c.View.FirstTerm(c.ClockRevision),
	}
	n.AcceptOvertaken, n.PairSabotage = c.Sabotage.AcceptOvertaken, c.Sabotage.Pair
	if sabotage.On(c.Sabotage.ReuseReadIDs) {
		n.FirstRead = 0
	}
	return n
}
