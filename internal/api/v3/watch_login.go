package v3

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A stream has the token of its opening for its whole life. A simple token keeps working there (see
// access.Call.KeepLogin), but an expired JWT admits no new watch. So the member ends such a stream,
// unless that would cost its client a watch. See
// docs/decisions/reads.md#a-stream-outlives-its-token.

// errLogInAgain has the code that makes clients open a new stream, and create their watches again.
var errLogInAgain = status.Error(codes.Unavailable,
	"cairn: the token of this stream has expired: log in again, and open a new stream")

// isOutdated reports whether a new login would repair an error.
func isOutdated(err error) bool {
	return err == wire.ErrInvalidAuthToken || err == wire.ErrAuthOldRevision
}

// prepareNewLogin reports whether a stream with an outdated token can end without a loss.
func prepareNewLogin(ctx context.Context, w *watch.Stream) bool {
	switch {
	case access.ClientOf(ctx).HidesProgress:
		return false // cairn's client logs in after the refusal, and the proxy asks its own client
	case len(w.Ranges()) == 0:
		return true // there is no watch to lose
	case !access.LogsInForEachStream(ctx):
		return false // the client may give up its open watches
	case !w.PrepareReopen():
		return false // an open watch would resume at a compacted revision
	}
	time.Sleep(redirect.ProgressWithin)
	return true
}

// compactionFor returns the CompactRevision for the refusal of a watch. Only the gRPC proxy gets
// one. It has no valid token to ask with, and must know whether its own client could resume.
func (s *watchServer) compactionFor(ctx context.Context, refusal error) int64 {
	if !isOutdated(refusal) || len(rpc.Metadata(ctx, wire.AsksCompactionKey)) == 0 {
		return 0
	}
	return max(s.View().KV.CompactRev(), 1) // 0 would say that the member does not tell
}
