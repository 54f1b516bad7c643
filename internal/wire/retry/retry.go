// Package retry has the one rule that says whether a failed call is worth another attempt.
package retry

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// IsTransient reports whether err comes from an outage or an overload, so that the same call may
// succeed after a pause. All other errors are refusals, or do not come from a call.
//
// The caller must check that its own context has not ended. A write may have taken effect all the
// same, so it must be safe to repeat: see OutcomeUnknown.
func IsTransient(err error) bool {
	code, fromCall := codeOf(err)
	switch {
	case err == nil:
		return false
	case errors.Is(err, context.DeadlineExceeded):
		return true // this attempt has got no answer in time
	case IsRateLimited(err):
		return true
	case !fromCall:
		return false // such as a cancelled context, a bad file or a value that cannot be parsed
	case strings.Contains(err.Error(), requestid.AnswerLost):
		return true
	case strings.Contains(err.Error(), "grpc: the client connection is closing"):
		return false // a closed client stays closed
	}
	switch code {
	case codes.Unavailable, codes.DeadlineExceeded:
		return true // no connection, no leader, or no quorum
	case codes.Canceled, codes.Internal:
		return true // a server that stops ends its streams, or cuts a frame
	case codes.Unknown:
		return true // etcd has no code for a proposal that raft has dropped
	}
	return false
}

func codeOf(err error) (_ codes.Code, fromCall bool) {
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return known.Code(), true
	}
	s, fromCall := status.FromError(err)
	return s.Code(), fromCall
}

// rateExceeded begins the text of cairn's error for a request beyond a limit of operations per
// second. Those beyond a quota have the same code.
const rateExceeded = "cairn: rate of "

// IsRateLimited reports whether a server has refused a request because there are too many.
func IsRateLimited(err error) bool {
	// Only the client turns the status of etcd's error into rpctypes.ErrTooManyRequests.
	return err != nil && (strings.Contains(err.Error(), rateExceeded) ||
		strings.Contains(err.Error(), rpctypes.ErrorDesc(rpctypes.ErrGRPCRequestTooManyRequests)))
}

// IsQuotaExceeded reports whether a server has refused a write beyond the quota of a prefix.
func IsQuotaExceeded(err error) bool {
	return status.Code(err) == codes.ResourceExhausted &&
		strings.Contains(err.Error(), "cairn: quota of ")
}
