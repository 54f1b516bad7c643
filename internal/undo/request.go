package undo

import (
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// This file concludes from the changes of one revision who has made them. The history does not
// store the request, but it keeps the order: a range is deleted in the order of its keys.

// maxSingleDeletions is how many keys a transaction can name, with a server's default limit.
const maxSingleDeletions = 128

// deletionRequest is what one revision has done so far.
type deletionRequest struct {
	revision int64
	last     *client.KeyValue // the version that it has deleted last
	keys     int
	lease    int64 // the first one among its keys

	withoutLease  bool // a key had none
	severalLeases bool
	namesKeys     bool // it has a put, or deletions in another order than that of a range
}

// add takes the next change.
func (r *deletionRequest) add(c Change) {
	if c.Revision != r.revision {
		*r = deletionRequest{revision: c.Revision}
	}
	if !c.Deleted || string(c.Kv.Key) < string(r.last.GetKey()) {
		r.namesKeys = true
	}
	if !c.Deleted || c.Previous == nil {
		return
	}
	r.last = c.Previous
	r.keys++
	switch lease := c.Previous.Lease; {
	case lease == 0:
		r.withoutLease = true
	case r.lease == 0:
		r.lease = lease
	case lease != r.lease:
		r.severalLeases = true
	}
}

// isMistake reports whether the request was surely not that of an owner who lets its keys go.
func (r *deletionRequest) isMistake() bool {
	switch {
	case r.namesKeys:
		return false // whoever names a key means it
	case r.severalLeases:
		return true // an owner has one lease
	}
	// An owner may delete its lock and a few plain keys in one transaction, in the same order.
	return r.withoutLease && r.keys > maxSingleDeletions
}

// endsTask reports whether a change deletes the claim of the task that the same request has just
// deleted. Only a worker uses this order. Call it before add.
func (r *deletionRequest) endsTask(c Change) bool {
	if c.Revision != r.revision || !c.Deleted || r.last == nil {
		return false
	}
	return layoutRoleOf(r.last) == keylayout.RoleTask && isClaimOf(string(r.last.Key), c)
}

func isClaimOf(task string, c Change) bool {
	i := strings.LastIndexByte(task, '/')
	return i >= 0 && string(c.Kv.Key) == task[:i]+keylayout.ClaimInfix+task[i+1:]
}
