// Package leaseclock connects the API of a member to the clock of package cairntest, with which a
// test lets time pass for leases. Other members have no such clock.
package leaseclock

import (
	"context"
	"time"
)

// Clock follows the renewals of all clients.
type Clock interface {
	// Open tells of a new stream of keep-alive requests, with the context of its call. announce
	// sends a response that no request has asked for. It has no effect after the stream's end.
	Open(ctx context.Context, announce func(lease, ttlSeconds int64)) Stream
	// Skipped returns how much of its TTL a lease has lost in jumps of the clock.
	Skipped(lease int64) time.Duration
}

// Stream follows one stream of keep-alive requests.
type Stream interface {
	// Renewed is called before the response, so that the client's next call sees its effect.
	Renewed(lease int64)
	// Responded is called after the response, which cannot overtake a later announcement then.
	Responded(lease int64)
	Close()
}
