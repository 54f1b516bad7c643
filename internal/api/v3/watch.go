package v3

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxGatewayEvents bounds a watch response through the gateway.
const maxGatewayEvents = 16 << 20

// errPermissionLost has the code that makes clients create their watches again. Then the permitted
// ones go on, and the others get the reason. etcd's client would hide the reason of a cancellation.
var errPermissionLost = status.Error(codes.Unavailable,
	"cairn: the user has lost the permission for a watch of this stream")

type watchServer struct{ *service }

// watch serves one stream: this goroutine sends, and another one reads requests. It returns when
// the context of the call ends. A client that has sent its last request still gets events.
func (s *watchServer) watch(st grpc.ServerStream) error {
	ctx, cancel := context.WithCancel(st.Context())
	defer cancel()
	access.CallOf(ctx).KeepLogin()
	access.NoteWatchStream(ctx)
	tellHistory(ctx, s.View().History)
	out := &watchSender{st: st, metrics: s.cfg.Metrics, bundles: rpc.TakesBundles(st)}
	interval := s.cfg.ProgressInterval
	maxResponse, limit := int64(0), s.cfg.Memory
	from := access.ClientOf(ctx)
	if from.ViaGateway {
		maxResponse, limit = maxGatewayEvents, limit/jsonFactor
	}
	connection, _ := access.Source(ctx)
	w := s.history.Hub().NewStream(watch.Config{
		ClusterID: uint64(s.ClusterID()), MemberID: uint64(s.MemberID()),
		Term: func() uint64 { return s.View().Term },
		// so that streams do not all send at the same time
		ProgressInterval: interval + rand.N(interval/10+1),
		FragmentBytes:    s.cfg.MaxRequestBytes + OverheadBytes,
		HidesProgress:    from.HidesProgress,
		Connection:       connection,
		Label:            s.access.CallerOf(ctx),
		Send:             out.send, Flush: out.flush,
		MaxResponse: maxResponse,
		Memory:      limit,
		Quota:       &s.cfg.Pools.Watchers,
		Reserve: func(ctx context.Context, n int64) (wire.Holder, error) {
			return s.responses.reserveForStream(ctx, n)
		},
	})
	out.permit = s.access.NewPermit(ctx, w.Ranges, cancel)
	redirect.StreamIn(ctx).SetWatch(w)
	failed := make(chan error, 1)
	go func() {
		if err := s.receive(st, w, out.permit); err != nil {
			failed <- err
			cancel()
		}
	}()
	err := w.Run(ctx)
	select {
	case rerr := <-failed:
		err = rerr
	default:
	}
	if out.permit.Close() != nil {
		return errPermissionLost
	}
	if st.Context().Err() == context.Canceled {
		return wire.ErrWatchCanceled
	}
	return err
}

// watchSender sends the responses of one stream. Short ones wait in a bundle until flush.
type watchSender struct {
	st      grpc.ServerStream
	permit  *access.Permit
	metrics *Metrics
	bundles bool // st takes bundles
	bundle  rpc.Bundle
}

// maxBundled is the size of the largest response that is copied into a bundle.
const maxBundled = 4 << 10

func (w *watchSender) send(f *wire.Frame) error {
	reserved, _ := f.Holder.(*reservation)
	if err := w.permit.Check(); err != nil {
		return reserved.fail(err)
	}
	if w.bundles && f.Size <= maxBundled && f.Holder == nil {
		if full := w.bundle.Add(f.Bufs); full {
			return w.flush()
		}
		return nil
	}
	f.Bufs[0] = bytes.Clone(f.Bufs[0]) // gRPC keeps it
	f = withReservation(f, reserved)
	if err := w.flush(); err != nil {
		return reserved.fail(err)
	}
	w.metrics.watchSent.Inc()
	if err := w.st.SendMsg(f); err != nil {
		return reserved.fail(err)
	}
	return nil
}

func (w *watchSender) flush() error {
	if w.bundle.Count() == 0 {
		return nil
	}
	w.metrics.watchSent.Add(float64(w.bundle.Count()))
	w.metrics.bytesOut.Add(float64(w.bundle.Size()))
	return w.st.SendMsg(&w.bundle)
}

func (s *watchServer) receive(st grpc.ServerStream, w *watch.Stream, permit *access.Permit) error {
	refused, accepted := 0, false
	for {
		q := new(pb.WatchRequest)
		err := st.RecvMsg(q)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		switch r := q.GetRequestUnion().(type) {
		case *pb.WatchRequest_CreateRequest:
			if r.CreateRequest != nil {
				c := creation(r.CreateRequest)
				var err error
				if c.StartRevision >= 0 { // a negative revision is rejected first
					if err = s.admit(st.Context(), permit, c.Range); wire.IsRefusal(err) {
						return err
					} else if err != nil {
						c.Refused = status.Convert(err).Err().Error() // as text with the code
						c.Compacted = s.compactionFor(st.Context(), err)
					}
				}
				s.watchRequest(st.Context(), q, err)
				// Without an accepted watch, the next stream might fail in the same way, for ever.
				if accepted && isOutdated(err) && prepareNewLogin(st.Context(), w) {
					return errLogInAgain
				}
				accepted = accepted || err == nil
				if err != nil && !accepted && s.isAnonymous(st.Context()) {
					if refused++; refused > maxRefusedWatches {
						return err
					}
				}
				w.Create(c)
				permit.Started()
			}
		case *pb.WatchRequest_CancelRequest:
			if r.CancelRequest != nil {
				s.watchRequest(st.Context(), q, nil)
				w.Cancel(r.CancelRequest.WatchId)
			}
		case *pb.WatchRequest_ProgressRequest:
			w.Progress()
		}
	}
}

// admit is Permit.Admit, but it calls a token invalid only if this member knows all logins. That
// error ends a watch of etcd's client for good, while the client resumes it after a refusal.
func (s *watchServer) admit(ctx context.Context, permit *access.Permit, r wire.Range) error {
	err := permit.Admit(r)
	if err != wire.ErrInvalidAuthToken || !access.ClientOf(ctx).IsGo ||
		!s.access.AwaitsLogin(ctx) {
		return err
	}
	if s.Read(ctx) != nil {
		return wire.Unavailable("it has not applied the login")
	}
	if s.access.AwaitsLogin(ctx) {
		return err
	}
	access.CallOf(ctx).NextRequest()
	return permit.Admit(r)
}

func creation(q *pb.WatchCreateRequest) watch.Create {
	key := q.Key
	if len(key) == 0 {
		key = []byte{0}
	}
	return watch.Create{
		Range: wire.ParseRange(key, q.RangeEnd), StartRevision: q.StartRevision, ID: q.WatchId,
		NoPut:    slices.Contains(q.Filters, pb.WatchCreateRequest_NOPUT),
		NoDelete: slices.Contains(q.Filters, pb.WatchCreateRequest_NODELETE),
		PrevKV:   q.PrevKv, Fragment: q.Fragment, Progress: q.ProgressNotify,
	}
}
