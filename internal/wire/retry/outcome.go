package retry

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// dropped is the message with which etcd rejects a write while its leadership moves.
const dropped = "raft proposal dropped"

// OutcomeUnknown reports whether a write that has failed with err may have taken effect. The web
// console has the same rule, and testdata/outcomes.json has the cases for both.
func OutcomeUnknown(err error) bool {
	switch {
	case err == nil, isBeforeProposal(err):
		return false
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return true
	case strings.Contains(err.Error(), requestid.AnswerLost):
		return true // the caller does not know which branch of its transaction has run
	}
	switch code, _ := codeOf(err); code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Internal, codes.Unknown:
		return true
	}
	return false
}

// isBeforeProposal finds the refusals that have the code of an outage.
func isBeforeProposal(err error) bool {
	switch rpctypes.ErrorDesc(err) {
	case rpctypes.ErrNoLeader.Error(), rpctypes.ErrUnhealthy.Error(), dropped:
		return true
	}
	return refusal.Is(err)
}
