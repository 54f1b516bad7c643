package machine

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/wire"
)

// endKeys deletes the keys of a range, and returns their number.
func (m *Machine) endKeys(r wire.Range, cause endings.Cause) int64 {
	n := m.kv.Delete(m.batch, r)
	if n > 0 {
		m.ended = cause
	}
	return n
}

// noteEnding follows each command.
func (m *Machine) noteEnding(c *wire.Command, r *Result) {
	if m.ended != endings.Unknown {
		// The table of request IDs is in use only while all members run cairn.
		m.endings.Add(m.kv.Rev(), endingOf(m.ended, identity(c), m.requests.On()))
		m.ended, r.Ended = endings.Unknown, true
	}
}

// hasDeleted reports whether a txn has deleted keys. t may be nil.
func (t *TxnResult) hasDeleted() bool {
	return t != nil && slices.ContainsFunc(t.Ops, func(op OpResult) bool {
		return op.Deleted > 0 || op.Txn.hasDeleted()
	})
}

// endingOf judges a command that has deleted keys. Each end of a lease comes as LeaseEnded.
func endingOf(cause endings.Cause, by auth.Identity, onlyCairn bool) endings.Ending {
	ofLease := cause == endings.LeaseEnded
	switch {
	case ofLease && by == auth.Member: // no client can have this identity
		return endings.Ending{Cause: endings.Expired}
	case ofLease && !onlyCairn && (by.User == "" || by.User == auth.Root): // as an etcd's expiry
		return endings.Ending{Cause: endings.LeaseEnded}
	case ofLease:
		return endings.Ending{Cause: endings.Revoked, User: by.User}
	case by == auth.Member: // it takes back the claim of a caller that has left
		return endings.Ending{Cause: cause}
	}
	return endings.Ending{Cause: cause, User: by.User}
}
