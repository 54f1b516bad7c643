package replica

import (
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Event is a decision that a replica reports. Logs, metrics and the transcripts of tests are made
// from events. Their String is one line: the name of the type and its fields.
type Event interface{ String() string }

// The events.
type (
	// LeaderChanged tells that this member knows of another leader, or of none.
	LeaderChanged struct {
		Leader cluster.ID
		Term   uint64
		New    bool // false if there is no leader, or the same one as before
	}
	// LeaderSuspected tells that this member asks for an early election.
	LeaderSuspected struct {
		Leader  cluster.ID
		Silence time.Duration
	}
	// LeaderActs tells that this member leads and has applied everything from before its term.
	LeaderActs struct{ Term uint64 }
	// TransferStarted tells that leadership is to be handed over.
	TransferStarted struct {
		To  cluster.ID
		Why string
	}
	// WritingEnded tells that this member cannot write any more.
	WritingEnded struct{ Err error }
	// ReadsSlow and ReadsFailed tell of linearizable reads that waited for long, or in vain.
	ReadsSlow   struct{ Count int }
	ReadsFailed struct{ Count int }
	// LeaseExpired tells that the leader ends a lease whose time is over.
	LeaseExpired struct{ ID int64 }
	// LeasesRenewed tells of renewals that were answered.
	LeasesRenewed struct{ Count int }
	// VersionProposed tells that the leader sets the cluster's version.
	VersionProposed struct {
		From string
		To   string
	}
	// DowngradeEnded tells that all members have the version that a downgrade goes to.
	DowngradeEnded struct{ Version string }
	// StorageChanged tells that this member's database has another schema. Downgrade is the version
	// that a downgrade goes to, "" if there is none.
	StorageChanged struct {
		Version   string
		Downgrade string
	}
	// MirrorSet tells that the keys of the v2 API are mirrored below a prefix, or why they are not.
	MirrorSet struct {
		Prefix string
		Err    error
	}
	// HistoryCompacted tells that automatic compaction has removed revisions, or why it has not.
	HistoryCompacted struct {
		Revision int64
		Err      error
	}
	// EtcdNoted tells that all members follow etcd's rule for CORRUPT alarms from now on.
	EtcdNoted struct{}
	// Published tells that the cluster knows this member's name and URLs. Clients may come.
	Published struct{}
	// Left tells that this member was removed from the cluster.
	Left struct{}
)

// describe writes an event as a line. e is the event as a plain struct, without methods.
func describe(name string, e any) string {
	return strings.TrimSpace(name + " " + strings.Trim(fmt.Sprintf("%+v", e), "{}"))
}

func (e *LeaderChanged) String() string {
	type plain LeaderChanged
	return describe("LeaderChanged", plain(*e))
}
func (e *LeaderSuspected) String() string {
	type plain LeaderSuspected
	return describe("LeaderSuspected", plain(*e))
}

func (e *LeaderActs) String() string {
	type plain LeaderActs
	return describe("LeaderActs", plain(*e))
}
func (e *TransferStarted) String() string {
	type plain TransferStarted
	return describe("TransferStarted", plain(*e))
}
func (e *WritingEnded) String() string {
	type plain WritingEnded
	return describe("WritingEnded", plain(*e))
}
func (e *ReadsSlow) String() string {
	type plain ReadsSlow
	return describe("ReadsSlow", plain(*e))
}
func (e *ReadsFailed) String() string {
	type plain ReadsFailed
	return describe("ReadsFailed", plain(*e))
}
func (e *LeaseExpired) String() string {
	type plain LeaseExpired
	return describe("LeaseExpired", plain(*e))
}
func (e *LeasesRenewed) String() string {
	type plain LeasesRenewed
	return describe("LeasesRenewed", plain(*e))
}
func (e *VersionProposed) String() string {
	type plain VersionProposed
	return describe("VersionProposed", plain(*e))
}
func (e *DowngradeEnded) String() string {
	type plain DowngradeEnded
	return describe("DowngradeEnded", plain(*e))
}
func (e *StorageChanged) String() string {
	type plain StorageChanged
	return describe("StorageChanged", plain(*e))
}
func (e *MirrorSet) String() string {
	type plain MirrorSet
	return describe("MirrorSet", plain(*e))
}
func (e *HistoryCompacted) String() string {
	type plain HistoryCompacted
	return describe("HistoryCompacted", plain(*e))
}
func (*EtcdNoted) String() string { return "EtcdNoted" }
func (e *Published) String() string {
	type plain Published
	return describe("Published", plain(*e))
}
func (e *Left) String() string { type plain Left; return describe("Left", plain(*e)) }
