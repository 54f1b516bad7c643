package v3

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire"
)

// errLearnerUnavailable is the refusal of a learner in etcd 3.5.
var errLearnerUnavailable = status.Error(codes.Unavailable,
	status.Convert(wire.ErrNotSupportedForLearner).Message())

// leadPastLearner gives the refusal of a learner the code with which a Go client tries another
// member. The client of 3.5 knows only the code of its own release. Later ones need that code for a
// watch. If that watch keeps coming back, it has no other endpoint, and ends.
func (g *interceptor) leadPastLearner(
	ctx context.Context, method string, m *methodMetrics, err error,
) error {
	if !errors.Is(err, wire.ErrNotSupportedForLearner) {
		return err
	}
	switch c := describeCall(ctx, method, m); {
	case !c.From.IsGo:
		return err
	case c.From.IsGo35:
		return errLearnerUnavailable
	case method != pb.Watch_Watch_FullMethodName, g.redirects.HasComeBack(ctx, c):
		return err
	}
	return errLearnerUnavailable
}
