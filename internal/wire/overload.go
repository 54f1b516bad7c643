package wire

import "google.golang.org/grpc/status"

// Overload is the error ErrTooManyRequests of one gate. Clients get the same error from all gates,
// as from etcd. The value names the gate in the metric cairn_too_many_requests_total.
type Overload string

// The gates that refuse with "too many requests". docs/guide/errors.md explains them to operators.
const (
	OverloadApplyGap         Overload = "apply_gap"
	OverloadWriteQueue       Overload = "write_queue"
	OverloadProposals        Overload = "proposals"
	OverloadReadQueue        Overload = "read_queue"
	OverloadReadIndex        Overload = "read_index"
	OverloadLeaseRequests    Overload = "lease_requests"
	OverloadLogins           Overload = "logins"
	OverloadLockMemory       Overload = "lock_memory"
	OverloadAnonymousStreams Overload = "anonymous_streams"
)

// Overloads lists all gates, so that each has its counter before its first refusal.
var Overloads = []Overload{OverloadApplyGap, OverloadWriteQueue, OverloadProposals,
	OverloadReadQueue, OverloadReadIndex, OverloadLeaseRequests, OverloadLogins,
	OverloadLockMemory, OverloadAnonymousStreams}

// Error returns the message as the client sees it.
func (Overload) Error() string { return ErrTooManyRequests.Error() }

// GRPCStatus returns the status that gRPC sends to the client.
func (Overload) GRPCStatus() *status.Status { return ErrTooManyRequests.GRPCStatus() }

// Unwrap lets errors.Is find ErrTooManyRequests.
func (Overload) Unwrap() error { return ErrTooManyRequests }
