package v3

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// tellHistory names the history of a response to a client that asks for it. A call of its own could
// reach another member, or the cluster after a restore.
func tellHistory(ctx context.Context, h *history.History) {
	if !slices.Contains(rpc.Metadata(ctx, follow.HistoryKey), follow.HistoryVersion) ||
		h.Name() == 0 {
		return
	}
	forks := make([]follow.Fork, len(h.Ancestors))
	for i, p := range h.Ancestors {
		forks[i].Revision = p.Revision
		if p.History != 0 {
			forks[i].History = p.History.String()
		}
	}
	// Without the header, the client takes the history as unknown.
	_ = grpc.SetHeader(ctx,
		metadata.Pairs(follow.HistoryKey, follow.HistoryHeader(h.ID.String(), forks)))
}
