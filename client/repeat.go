package client

import (
	"context"
	"math/rand/v2"
	"path"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire/changemark"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// writes gives each write of a client a request ID. If a write fails and nobody knows whether it
// has taken effect, the client sends it again under the same ID, and the server carries it out
// once.
type writes struct {
	client   uint64
	numbers  atomic.Uint64
	revision atomic.Int64 // of the last response
	// refused is when a server has last said that it does not remember IDs, or nil.
	refused atomic.Pointer[time.Time]
}

// askAgainAfter is how long writes name no revision after a server has said that it does not
// remember IDs. Each write that names one would cost a second round trip.
const askAgainAfter = time.Second

func newWrites() *writes { return &writes{client: rand.Uint64()} }

// name gives an ID to a write that the client is about to send. The message must be the client's
// own.
func (w *writes) name(m proto.Message) {
	if w == nil {
		return
	}
	since := w.revision.Load()
	if t := w.refused.Load(); t != nil && time.Since(*t) < askAgainAfter {
		since = 0
	}
	w.nameSince(m, since)
}

// nameSince is name with the revision that the client knows. Every server takes a write with
// revision 0, but a repeat of it can only fetch the answer.
func (w *writes) nameSince(m proto.Message, since int64) {
	id := requestid.ID{Client: w.client, Number: w.numbers.Add(1), Since: since}
	fields := id.Append(nil)
	if mark, ok := changemark.Find(m.ProtoReflect().GetUnknown()); ok {
		fields = mark.Append(fields)
	}
	m.ProtoReflect().SetUnknown(fields)
}

// markChange says of which change a write is a part, if one of cairn's commands has begun one.
func markChange(ctx context.Context, m proto.Message) {
	if mark, ok := changemark.Of(ctx); ok {
		m.ProtoReflect().SetUnknown(mark.Append(nil))
	}
}

// saw notes the revision in a response.
func (w *writes) saw(h *pb.ResponseHeader) {
	if rev := h.GetRevision(); w != nil && rev > 0 {
		w.revision.Store(rev)
	}
}

// again returns the method with which to send a write again that has failed with err, or "" if the
// write must not be repeated. method is that of the first attempt. first is set if no earlier
// attempt may have taken effect.
func (w *writes) again(method string, req any, err error, first bool) string {
	m, ok := req.(proto.Message)
	if !ok || w == nil {
		return ""
	}
	if _, ok = requestid.Parse(m.ProtoReflect().GetUnknown()); !ok {
		return ""
	}
	switch {
	case outcomeUnknown(err):
		return "/" + requestid.Service + "/" + path.Base(method)
	case status.Convert(err).Message() == requestid.NoEffect:
		w.name(m)
		return method
	case first && status.Convert(err).Message() == requestid.Forgotten:
		// The client was silent for long, or comes from another cluster. The write had no effect,
		// and can get another ID.
		w.revision.Store(0)
		w.nameSince(m, 0)
		return method
	case first && status.Convert(err).Message() == requestid.NoRepeats:
		w.refused.Store(new(time.Now()))
		w.nameSince(m, 0)
		return method
	}
	return "" // the server has refused the write
}

// outcomeUnknown reports whether a write that has failed with err may have taken effect.
func outcomeUnknown(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.Canceled, codes.DeadlineExceeded:
		return !isMessage(err, rpctypes.ErrGRPCNoLeader)
	}
	return false
}

// callError returns the error of a call whose last attempt has failed with err. unknown is the
// error of an earlier attempt that may have taken effect, or nil. The refusal of a repeat says
// nothing about that attempt.
func callError(err, unknown error) error {
	if unknown == nil || outcomeUnknown(err) && !refusal.Is(err) ||
		status.Convert(err).Message() == requestid.AnswerLost {
		return err
	}
	return unknown
}
