// Package plainkv serves the keys of v3 as plain bytes, each at its own URL. Each request
// becomes calls of gRPC in the name of its sender, so permissions, limits, health and the audit log
// hold. docs/guide/curl.md describes the requests.
package plainkv

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Config has the parts of the member that a Handler uses.
type Config struct {
	Server *rpc.Server
	// View returns the newest state, which has each write that a call has reported.
	View func() *machine.View
	// MaxValueBytes bounds a body before the member judges the whole request.
	MaxValueBytes int64
	Memory        memory.Limit
	Watchers      *memory.Pool // counts the requests that wait
}

// Handler serves the paths below access.PlainPath. Its router must not clean them, because "//" and
// ".." can be part of a key.
type Handler struct {
	Config
	turns   memory.Pool // of the reads that follow a wait
	watches sharedWatches
}

// New returns a handler.
func New(cfg Config) *Handler {
	// So many responses of the largest size are a sixteenth of the memory limit.
	const turns = 20
	size := turns * readCopies * cfg.Memory.SmallResponse()
	return &Handler{Config: cfg, turns: memory.Pool{Size: size},
		watches: sharedWatches{byID: map[watchID]*sharedWatch{}}}
}

// sender makes calls in the name of the sender of a request.
type sender struct {
	ctx    context.Context // has the credentials
	local  rpc.Local
	caller rpc.Caller // each call gets a copy
}

// exchange is one request and its response.
type exchange struct {
	*request
	sender
	handler *Handler
	w       http.ResponseWriter

	headBytes int64
	charged   int64 // to Config.Watchers, from the start of a wait to the end of its response

	// shared was read after the change, for all of its waits. None may change it.
	shared *pb.RangeResponse
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The console has the same origin. So a browser must never run a value as a page or a script.
	head := w.Header()
	head.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Cross-Origin-Resource-Policy", "same-origin")
	head.Set("Cache-Control", "no-store")

	q, err := parseRequest(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	x := h.newExchange(w, r, q)
	defer x.end()
	switch {
	case r.Method == http.MethodPut && isEncoded(r.Header):
		head.Set("Accept-Encoding", "identity")
		err = errEncoded
	case r.Method == http.MethodPut:
		err = x.put(http.MaxBytesReader(w, r.Body, h.MaxValueBytes))
	case r.Method == http.MethodDelete:
		err = x.remove()
	case q.list:
		err = x.serveList()
	default:
		err = x.serveKey()
	}
	if err != nil {
		writeError(w, err)
	}
}

func (h *Handler) newExchange(w http.ResponseWriter, r *http.Request, q *request) *exchange {
	x := &exchange{request: q, handler: h, w: w, headBytes: sizeOfHead(r)}
	x.local = rpc.Local{Server: h.Server}
	x.caller = rpc.Caller{Address: r.RemoteAddr, Interrupt: func() {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now()) // some writers have none
	}}
	md := metadata.MD{}
	if name, password, ok := r.BasicAuth(); ok {
		x.caller.Login = url.UserPassword(name, password)
		md.Set("token", access.PasswordToken)
	} else if token := r.Header.Get("Authorization"); token != "" {
		md.Set("token", token)
	}
	md.Set(wire.RetryHeader, r.Header.Values(wire.RetryHeader)...)
	x.ctx = metadata.NewOutgoingContext(r.Context(), md)
	return x
}

func (x *exchange) end() {
	if x.charged > 0 {
		x.handler.Watchers.Add(-x.charged)
	}
}

// maxTries bounds the repetitions of a call that a change of any user has outdated.
const maxTries = 5

// call makes one call. The memory of its response stays reserved until use returns. use may be nil.
func (s *sender) call(method string, request, response any, maxResponse int, use func()) error {
	for try := 1; ; try++ {
		caller := s.caller
		caller.MaxResponse = maxResponse
		err := s.local.Invoke(rpc.WithCaller(s.ctx, &caller), method, request, response)
		if err == nil && use != nil {
			use()
		}
		caller.End()
		// Such a call has had no effect, and a sender with a password has no token to replace.
		if !says(err, wire.ErrAuthOldRevision) || s.caller.Login == nil || try == maxTries {
			return err
		}
	}
}

// writeBody limits the time in which the client must read, because others wait for the memory.
func (x *exchange) writeBody(body []byte) {
	control := http.NewResponseController(x.w)
	patience := memory.MaxSilence + memory.Reading.TimeFor(int64(len(body)))
	_ = control.SetWriteDeadline(time.Now().Add(patience)) // some writers have no deadlines
	_, _ = x.w.Write(body)
	_ = control.SetWriteDeadline(time.Time{})
}

// refusal is an error with a status of its own.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

var (
	errNotFound = refusal{http.StatusNotFound, "the key does not exist"}
	errOnlyInV2 = refusal{http.StatusNotFound,
		"the key does not exist in the v3 API. The v2 API has it: ask below /v2/keys/"}
	errChanged = refusal{http.StatusPreconditionFailed,
		"the key is not as If-Match or If-None-Match demands: read it again"}
	// A GET could not tell that the stored bytes are packed.
	errEncoded = refusal{http.StatusUnsupportedMediaType,
		"the body is the value, byte for byte: send it without Content-Encoding"}
)

func writeError(w http.ResponseWriter, err error) {
	known := status.Convert(err)
	code, text := runtime.HTTPStatusFromCode(known.Code()), known.Message()
	own, isOwn := errors.AsType[refusal](err)
	switch {
	case isOwn:
		code = own.status
	case says(err, wire.ErrUserEmpty), says(err, wire.ErrAuthFailed),
		says(err, wire.ErrAuthOldRevision), known.Code() == codes.Unauthenticated:
		w.Header().Set("WWW-Authenticate", `Basic realm="cairn", charset="UTF-8"`)
		code, text = http.StatusUnauthorized, text+": send a name and password, or a new token"
	case says(err, wire.ErrRequestTooLarge):
		code, text = http.StatusRequestEntityTooLarge, text+": see --max-request-bytes"
	case says(err, wire.ErrTooManyRequests):
		code = http.StatusTooManyRequests
	case says(err, wire.ErrCompacted):
		code, text = http.StatusGone, text+": begin the list again"
	}
	http.Error(w, text, code)
}

// says compares by the text, because the error of a call has only its code and its text.
func says(err, known error) bool {
	return err != nil && status.Convert(err).Message() == status.Convert(known).Message()
}
