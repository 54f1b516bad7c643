// Package webundo runs the planner of undo for the web console. It reads and writes through the
// member's gRPC server, with the caller's token. So permissions, rate limits and the audit log
// apply to each step, as they do for `cairn undo`. Only the planner decides about a key.
//
// The routes belong to the console, and change with it.
package webundo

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
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/undo"
)

const (
	maxRunning   = 2           // requests that plan at once; the others wait
	finishWithin = time.Minute // with that wait
)

// Handler serves the paths below access.UndoPath.
type Handler struct {
	server   *rpc.Server
	readOnly bool
	running  chan struct{}
}

// New returns the handler of a member. With readOnly, it shows plans and applies none.
func New(server *rpc.Server, readOnly bool) *Handler {
	return &Handler{server, readOnly, make(chan struct{}, maxRunning)}
}

var routes = map[string]func(context.Context, *session, *request) (any, error){
	"runs": findRuns, "preview": makePreview, "apply": apply, "decode": decode,
}

// Routes lists the paths below access.UndoPath, in any order.
func Routes() []string { return slices.Collect(maps.Keys(routes)) }

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h.serve(w, r); err != nil {
		s := statusOf(err)
		respond(w, runtime.HTTPStatusFromCode(s.Code()),
			map[string]any{"code": s.Code(), "message": s.Message()})
	}
}

func (h *Handler) serve(w http.ResponseWriter, r *http.Request) error {
	name := strings.TrimPrefix(r.URL.Path, access.UndoPath)
	switch {
	case routes[name] == nil:
		return status.Error(codes.NotFound, "Not Found")
	case name == "apply" && h.readOnly:
		return status.Error(codes.PermissionDenied, "the member runs with --console read-only")
	}
	ctx, cancel := context.WithTimeout(r.Context(), finishWithin)
	defer cancel()
	s, err := openSession(ctx, h.server, r)
	if err != nil {
		return err
	}
	q, err := readRequest(r.Body)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if name != "decode" {
		if err := s.checkRead(ctx, q); err != nil {
			return err
		}
	}
	select {
	case h.running <- struct{}{}:
		defer func() { <-h.running }() // after the response, which takes memory, too
	case <-ctx.Done():
		return status.Error(codes.ResourceExhausted, "other undos are running: try again")
	}
	result, err := routes[name](ctx, s, q)
	if err == nil {
		respond(w, http.StatusOK, result)
	}
	return err
}

func respond(w http.ResponseWriter, code int, result any) {
	body, _ := json.Marshal(result) // only strings, bytes and numbers
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	control := http.NewResponseController(w)
	patience := memory.MaxSilence + memory.Reading.TimeFor(int64(len(body)))
	_ = control.SetWriteDeadline(time.Now().Add(patience)) // some writers have no deadlines
	w.WriteHeader(code)
	_, _ = w.Write(body)
	_ = control.SetWriteDeadline(time.Time{})
}

func statusOf(err error) *status.Status {
	_, gone := errors.AsType[*archive.GoneError](err)
	if gone || errors.Is(err, undo.ErrIncomplete) {
		return status.Newf(codes.OutOfRange, "undo does not reach back that far: %v. "+
			"Try another member, or `cairn undo` with --backup or --archive", err)
	}
	if errors.Is(err, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded {
		return status.New(codes.DeadlineExceeded,
			"this takes too long for the console. Choose a longer prefix, or use `cairn undo`")
	}
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return status.New(known.Code(), err.Error())
	}
	return status.Convert(err)
}
