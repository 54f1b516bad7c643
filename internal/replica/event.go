package replica

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Event is a decision that a replica reports: a pointer to one of the structs below, or to one that
// stands beside its decision. Logs, metrics and the transcripts of tests are made from events.
type Event any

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

// Describe returns an event as one line, for transcripts and traces: the name of its type and its
// fields. An event with many fields has a String method, which chooses among them.
func Describe(e Event) string {
	if s, ok := e.(fmt.Stringer); ok {
		return s.String()
	}
	v := reflect.ValueOf(e).Elem()
	return strings.TrimSpace(v.Type().Name() + " " + strings.Trim(fmt.Sprintf("%+v", v), "{}"))
}
