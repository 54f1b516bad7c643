// Package webqueue pauses and resumes a queue, and retries a task, for the web console. It runs
// the code of `cairn queue` through the member's gRPC server, with the caller's token. So the keys,
// the permissions, the limits and the audit log are those of the command.
//
// The routes belong to the console, and change with it.
package webqueue

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

const (
	maxBody      = 16 << 10
	maxRunning   = 2                // each retry holds the value of its task
	finishWithin = 10 * time.Second // the console waits for longer
)

// request is the body of all routes.
type request struct {
	Queue []byte `json:"queue"`
	ID    string `json:"id"` // of the task to retry
}

// route reports whether it has changed the queue. Without an error, false means that somebody else
// was faster.
type route func(ctx context.Context, q queue.Queue, id string) (changed bool, _ error)

var routes = map[string]route{
	"pause": func(ctx context.Context, q queue.Queue, _ string) (bool, error) {
		return q.Pause(ctx)
	},
	"resume": func(ctx context.Context, q queue.Queue, _ string) (bool, error) {
		return q.Resume(ctx)
	},
	"retry": retry,
}

func retry(ctx context.Context, q queue.Queue, id string) (bool, error) {
	if id == "" {
		return false, status.Error(codes.InvalidArgument, "give id, the ID of the task")
	}
	err := q.Retry(ctx, id)
	if errors.Is(err, queue.ErrNotAside) {
		return false, nil
	}
	return err == nil, err
}

// Routes lists the paths below access.QueuePath, in any order.
func Routes() []string { return slices.Collect(maps.Keys(routes)) }

// Handler serves the paths below access.QueuePath.
type Handler struct {
	server   *rpc.Server
	readOnly bool
	running  chan struct{}
}

// New returns the handler of a member. With readOnly, it refuses each request.
func New(server *rpc.Server, readOnly bool) *Handler {
	return &Handler{server, readOnly, make(chan struct{}, maxRunning)}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	changed, err := h.serve(w, r)
	result := map[string]any{"changed": changed}
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		s := statusOf(err)
		result = map[string]any{"code": s.Code(), "message": s.Message()}
		w.WriteHeader(runtime.HTTPStatusFromCode(s.Code()))
	}
	_ = json.NewEncoder(w).Encode(result) // the caller has left
}

func (h *Handler) serve(w http.ResponseWriter, r *http.Request) (changed bool, _ error) {
	run := routes[strings.TrimPrefix(r.URL.Path, access.QueuePath)]
	switch {
	case run == nil:
		return false, status.Error(codes.NotFound, "Not Found")
	case h.readOnly:
		return false, status.Error(codes.PermissionDenied,
			"the member runs with --console read-only")
	}
	var q request
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&q); err != nil {
		return false, status.Error(codes.InvalidArgument, err.Error())
	}
	if len(q.Queue) == 0 {
		return false, status.Error(codes.InvalidArgument, "give queue, its name in base64")
	}

	ctx, cancel := context.WithTimeout(r.Context(), finishWithin)
	defer cancel()
	select {
	case h.running <- struct{}{}:
		defer func() { <-h.running }()
	case <-ctx.Done():
		return false, status.Error(codes.ResourceExhausted,
			"other changes of queues are running: try again")
	}
	c := client.NewCtxClient(ctx)
	conn := rpc.Deputy{Server: h.server, Request: r}
	c.KV = client.NewKVFromKVClient(pb.NewKVClient(conn), nil)
	return run(ctx, queue.Queue{Client: c, Name: string(q.Queue)}, q.ID)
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
