package undo

import (
	"bytes"
	"cmp"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Choice is what the user wants.
type Choice struct {
	Range
	Changed bool // also reset the keys that were changed since
	Created bool // also delete the keys that were created since
	// Named reports whether the user has named this very key. Then it is written although a running
	// program owns it. It may be nil.
	Named func(key string) bool
	// Revisions, if set, are the only changes to undo, of whatever kind. The moment of the source
	// must be the revision before the first one.
	Revisions Revisions
	SeenAt    int64 // if set, the keys that were written after this revision are left alone
	// Preview, if set, has the keys of Range. Those that differ from it are left alone.
	Preview *Preview
	Values  bool // Step.Now is needed also for objects of Kubernetes, which costs a read each
	Unseen  bool // the plan will be written, and the user has seen no preview of it
}

// Action is the write that would make a key as it was.
type Action string

// These are the actions.
const (
	BringBack Action = "bring-back"
	Reset     Action = "reset"
	Delete    Action = "delete"
)

// Reason says why a key is left alone.
type Reason string

// These are the reasons.
const (
	NotChosen    Reason = "not-chosen"    // it needs Choice.Changed or Choice.Created
	LeaseEnded   Reason = "lease-ended"   // it would never expire again
	ChangedLater Reason = "changed-later" // than Choice.Revisions, SeenAt or Preview
	Lock         Reason = "lock"          // it holds, or waits for, a lock or an election
	Instance     Reason = "instance"      // it registers an instance of a service
	Claim        Reason = "claim"         // it is a worker's hold on a task, or counts attempts
	Finished     Reason = "finished"      // it is a task that a worker has done, or set aside
	NoSetting    Reason = "no-setting"    // it is a task, a drain mark or the record of a job
	Leased       Reason = "leased"        // a program has bound it to its lease since
	Released     Reason = "released"      // its owner may have let it go: see judgeLeased
	LastCopy     Reason = "last-copy"     // of a value that does not go back to Step.Origin
	Harmful      Reason = "harmful"       // a check for Kubernetes says so: see Plan.Findings
)

// Step is the decision for one key that is not as it was.
type Step struct {
	Key    string
	Action Action
	Left   Reason           // empty if the plan writes the key
	Old    *client.KeyValue // nil if the key did not exist
	Now    *client.KeyValue // nil if it does not exist
	Lease  int64            // that the key has after the write
	// Origin is the key from which the present value was moved, unless that has the value again.
	Origin string
}

func layoutRoleOf(kv *client.KeyValue) keylayout.Role {
	return keylayout.RoleOf(string(kv.GetKey()), string(kv.GetValue()), kv.GetLease())
}

// roleOf returns the reason to leave alone a key by which running programs coordinate, and else "".
// The key may be nil.
func roleOf(kv *client.KeyValue) Reason {
	// The value only chooses the word. Most frameworks do not register again after a deletion, so
	// an instance that cannot be taken for a lock counts as an ordinary key with a lease.
	switch keylayout.RoleOf(string(kv.GetKey()), "", kv.GetLease()) {
	case keylayout.RoleClaim:
		return Claim
	case keylayout.RoleLock:
		if layoutRoleOf(kv) == keylayout.RoleInstance {
			return Instance
		}
		return Lock
	}
	return ""
}

// staysAsItIs reports whether a reset or a deletion would harm the work of others. A missing key of
// these roles comes back like a setting.
func (c Choice) staysAsItIs(d difference) bool {
	if d.noTask { // a queue's first worker may still come, so only a preview allows a deletion
		return d.old == nil && c.Unseen
	}
	switch layoutRoleOf(d.now) {
	case keylayout.RoleJob:
		return true // with an older record, or with none, the job runs twice in its period
	case keylayout.RoleTask, keylayout.RoleMark:
		return c.Revisions == nil // a moment covers all that others have added since
	}
	return false
}

// difference is all that the decision for one key depends on.
type difference struct {
	old          *client.KeyValue
	now          *client.KeyValue
	leaseEnded   bool // that of old
	changedLater bool // than the revisions to undo, or the preview
	noTask       bool // now has the form of a task, but its folder is no queue
}

func (d difference) isEmpty() bool {
	return (d.old == nil) == (d.now == nil) && d.old.GetLease() == d.now.GetLease() &&
		bytes.Equal(d.old.GetValue(), d.now.GetValue())
}

func (c Choice) names(key string) bool { return c.Named != nil && c.Named(key) }

func (c Choice) decide(d difference) Step {
	s := Step{Key: string(cmp.Or(d.old, d.now).Key), Action: Reset, Old: d.old, Now: d.now,
		Lease: cmp.Or(d.now.GetLease(), d.old.GetLease())}
	chosen := c.Changed
	if d.old == nil {
		s.Action, chosen = Delete, c.Created
	} else if d.now == nil {
		s.Action, chosen = BringBack, true
	}
	named := c.names(s.Key)
	role := cmp.Or(roleOf(d.now), roleOf(d.old))
	// A lock of an unknown layout looks like this, too. Its holder would not notice the write.
	newOwner := s.Lease != d.old.GetLease()
	onlyLeaseDiffers := s.Action == Reset && bytes.Equal(d.old.Value, d.now.Value)
	switch {
	case d.leaseEnded && (!named || !newOwner):
		s.Left = LeaseEnded
	case role != "" && !named:
		s.Left = role
	case newOwner && (!named || onlyLeaseDiffers):
		s.Left = Leased
	case d.changedLater || c.SeenAt > 0 && d.now.GetModRevision() > c.SeenAt:
		s.Left = ChangedLater
	case !chosen && c.Revisions == nil:
		s.Left = NotChosen
	case d.now != nil && !named && c.staysAsItIs(d):
		s.Left = NoSetting
	}
	return s
}

// write returns the write of a step. That of a deletion has the value which it deletes.
func (s Step) write() bulk.Write {
	w := bulk.Restoring(cmp.Or(s.Old, s.Now))
	w.Delete, w.Lease, w.Seen = s.Action == Delete, s.Lease, s.Now.GetModRevision()
	return w
}
