package machine

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// KindConfChange is the Kind in the result of a membership change, which has no command.
const KindConfChange wire.Kind = -1

// Effects collects what Apply has done, for the caller to pass on: results to clients, changes to
// watchers, and so on. Reset empties it, so that it can be used again.
type Effects struct {
	// Postpone is set by the caller. For answers, Apply then reads only a few keys, from memory.
	// It leaves the rest to Result.ReadNext.
	Postpone bool

	Results  []Result
	Changes  []wire.Change   // in revision order
	Events   []*v2tree.Event // changes of v2 keys, in index order
	Conf     []*raftpb.ConfChange
	Leases   []LeaseEvent
	Sessions Sessions
	Ops      OpCounts
	NewTerm  uint64 // the new term, if a leader's first entry was applied; else 0
}

// Reset prepares e for the next Apply. It does not touch slices that the caller may have passed on.
func (e *Effects) Reset() {
	clear(e.Results)
	*e = Effects{Postpone: e.Postpone, Results: e.Results[:0], Leases: e.Leases[:0]}
}

// Result is the result of one command.
type Result struct {
	ID   uint64 // ID of the request
	Kind wire.Kind
	Err  error
	Rev  int64  // revision of the keyspace after the command
	Term uint64 // term of the entry

	Prev       wire.KV       // put: the previous record
	Deleted    int64         // delete range
	PrevKVs    *mvcc.Result  // delete range: the deleted records, if the request asks for them
	Txn        *TxnResult    // txn
	Lease      lease.Lease   // lease grant
	Alarms     []Alarm       // alarm
	CompactRev int64         // compaction: the new compaction revision
	Event      *v2tree.Event // v2: the change

	Token        string // authenticate: the new token, if the members keep tokens
	AuthRevision uint64 // commands for users and roles: the auth revision after the command

	// AnswerOps needs these two.
	gets     int32
	otherOps int32

	Ended bool // the command has deleted keys

	// These three differ between members.
	Loaded    int64      // bytes of the records above that come from the engine, and of long lists
	Omitted   bool       // some records are missing, because they did not fit into the memory
	Postponed *Postponed // the reads that ReadNext has to do; nil if there are none
}

// TxnResult is the result of a txn.
type TxnResult struct {
	Succeeded bool
	Ops       []OpResult
}

// OpResult is the result of one operation of a txn. Rev is the revision in its response header.
type OpResult struct {
	Rev     int64
	Range   *mvcc.Result
	Put     bool
	Prev    wire.KV
	Delete  bool
	Deleted int64
	PrevKVs *mvcc.Result
	Txn     *TxnResult
}

// LeaseEvent reports a change of a lease. The replica uses it to keep the lease's deadline.
type LeaseEvent struct {
	Lease lease.Lease
	What  LeaseChange
}

// LeaseChange is the kind of change that a LeaseEvent reports.
type LeaseChange uint8

// The changes of a lease.
const (
	LeaseGranted      LeaseChange = iota
	LeaseRenewed                  // the lease has its whole TTL again
	LeaseCheckpointed             // the log has a new value for the remaining time
	LeaseRevoked
	// LeaseTermBegan concerns all leases. The events behind it belong to the new term.
	LeaseTermBegan
)

func (c LeaseChange) String() string {
	return [...]string{"granted", "renewed", "checkpointed", "revoked", "term began"}[c]
}

// KVHash is the hash of the keyspace at revision Rev, after the compaction at CompactRev.
type KVHash struct {
	Hash       uint32 // etcd's
	Rev        int64
	CompactRev int64
	// Unsteady is set if no key existed at Rev. Members with the same data may have different
	// hashes then.
	Unsteady bool
}

func hashKV(
	kv mvcc.View, records engine.View, rev, compacted int64, survivors *engine.Tally,
) (KVHash, error) {
	sum, err := kv.Hash(records, rev, compacted, survivors)
	return KVHash{Hash: sum, Rev: rev, CompactRev: compacted, Unsteady: !kv.AnyAt(rev)}, err
}

// HashKV hashes the keyspace at a revision, 0 for the present one. records is a view of the engine
// at the same moment as v.
func (v *View) HashKV(records engine.View, rev int64) (KVHash, error) {
	if err := v.KV.CheckRev(rev); err != nil {
		return KVHash{}, err
	}
	if rev == 0 {
		rev = v.KV.Rev()
	}
	return hashKV(v.KV, records, rev, v.KV.CompactRev(), nil)
}

// CheckCompacted returns an error unless the last compaction was at this revision. A hash of v
// could not be compared with that of the member that asks. nil stands for any compaction.
func (v *View) CheckCompacted(compacted *int64) error {
	switch {
	case compacted == nil || *compacted == v.KV.CompactRev():
		return nil
	case *compacted > v.KV.CompactRev():
		return wire.ErrFutureRev
	}
	return wire.ErrCompacted
}

// Request is a command that a caller wants in the log.
type Request struct {
	Kind     wire.Kind
	Body     []byte
	Identity auth.Identity
	// Cost is the number of bytes by which the database may grow. With 0, a full member takes it.
	Cost int
	// Repeat means that the client has sent this write before.
	Repeat bool
	// From is who takes turns for it. Work is its cost there, beyond its bytes and one key.
	From turns.Who
	Work int64
}

// Pending is the Result of a command that is on its way through the log.
type Pending interface {
	// Notify calls ready once, as soon as Wait would not wait. ready must be quick. Notify may be
	// called once, before Wait.
	Notify(ready func())
	// Wait returns the result. The error is the command's own refusal, or tells that its outcome
	// is not known. It must be called exactly once.
	Wait() (Result, error)
}
