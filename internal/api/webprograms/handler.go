// Package webprograms changes a queue, and ends the halt of a rollout, for the web console. It runs
// the code of `cairn queue` and `cairn services` through the member's gRPC server, with the
// caller's token. So the keys, the permissions, the limits and the audit log are the command's.
//
// The routes belong to the console, and change with it.
package webprograms

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

const (
	maxBody      = 16 << 10
	maxRunning   = 2                // each retry holds the value of its task
	finishWithin = 10 * time.Second // the console waits for longer
)

// Handler serves the paths below access.QueuePath, and access.RolloutRetryPath.
type Handler struct {
	server   *rpc.Server
	readOnly bool
	running  chan struct{}
}

// New returns the handler of a member. With readOnly, it refuses each change.
func New(server *rpc.Server, readOnly bool) *Handler {
	return &Handler{server, readOnly, make(chan struct{}, maxRunning)}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	result, err := h.serve(w, r)
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		s := statusOf(err)
		result = map[string]any{"code": s.Code(), "message": s.Message()}
		w.WriteHeader(runtime.HTTPStatusFromCode(s.Code()))
	}
	_ = json.NewEncoder(w).Encode(result) // the caller has left
}

func (h *Handler) serve(w http.ResponseWriter, r *http.Request) (result any, _ error) {
	run := routeOf(r.URL.Path)
	switch {
	case run == nil:
		return nil, status.Error(codes.NotFound, "Not Found")
	case h.readOnly && r.URL.Path != access.QueuePath+"count":
		return nil, status.Error(codes.PermissionDenied,
			"the member runs with --console read-only")
	}
	var q request
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&q); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}

	ctx, cancel := context.WithTimeout(r.Context(), finishWithin)
	defer cancel()
	select {
	case h.running <- struct{}{}:
		defer func() { <-h.running }()
	case <-ctx.Done():
		return nil, status.Error(codes.ResourceExhausted,
			"other changes of queues or rollouts are running: try again")
	}
	c := client.NewCtxClient(ctx)
	conn := rpc.Deputy{Server: h.server, Request: r}
	c.KV = client.NewKVFromKVClient(pb.NewKVClient(conn), nil)
	return run(ctx, c, q)
}

// statusOf keeps the code, by which the console tells a refusal from an unknown outcome.
func statusOf(err error) *status.Status {
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return status.New(known.Code(), err.Error())
	}
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err)
}
