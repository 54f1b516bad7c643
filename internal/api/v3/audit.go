package v3

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// audited is a call that the audit log may want a record of.
type audited struct {
	*service
	call   *access.Call
	parsed keyNotes // of a unary call

	mu   sync.Mutex // guards the fields below: a stream may receive in another goroutine
	rec  audit.Record
	told bool // the record was written with the first message, because the call may go on for days
}

// reasonKey is the metadata key of the reason that a caller gives for a change.
const reasonKey = "cairn-reason"

// beginRecord begins the record of a call.
func (c *service) beginRecord(call *access.Call, method string) *audited {
	a := &audited{
		service: c,
		call:    call,
		rec: audit.Record{
			Began:  time.Now(),
			API:    "v3",
			Method: method,
			Class:  access.Methods[method].Audit,
		},
	}
	a.parsed.rec = &a.rec
	a.rec.From, a.rec.Gateway = access.Source(call)
	a.rec.Client = address.Network(a.rec.From)
	if why := metadata.ValueFromIncomingContext(call, reasonKey); len(why) > 0 {
		a.rec.Reason = strings.ToValidUTF8(why[0], "")
	}
	return a
}

// noteDeletion tells the record of a call whether its command has deleted keys.
func noteDeletion(ctx context.Context, res *machine.Result) {
	if !res.Ended {
		return
	}
	if call := access.CallOf(ctx); call != nil {
		call.Deleted.Store(true)
	}
}

// first notes the first message of a stream.
func (a *audited) first(m any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.describe(&a.rec, m)
	shape := methods.Of(a.rec.Method).Shape
	lasts := shape == methods.Feed || shape == methods.Duplex
	if lasts && a.rec.Method != pb.Watch_Watch_FullMethodName { // see watchRequest
		a.told = true
		a.write(codes.OK, "", false)
	}
}

// end writes the record of a call. If the record was written with the first message, it writes
// another record only if the caller was refused.
func (a *audited) end(resp any, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	code, text := outcome(err)
	refused := refusesCaller(a.rec.Method, code, text)
	switch {
	// each request of a watch stream has a record of its own
	case a.rec.Method == pb.Watch_Watch_FullMethodName:
		if err == nil || a.call.Recorded.Load() || code == codes.Canceled {
			return
		}
	case a.told && !refused:
		return
	case asksForAnotherID(a.rec.Method, err):
		return
	}
	a.rec.Revision, a.rec.Deleted = revisionOf(resp), a.call.Deleted.Load()
	if a.rec.Method == pb.KV_Txn_FullMethodName && err == nil {
		a.rec.Succeeded = new(txnSucceeded(resp))
	}
	describeResponse(&a.rec, resp)
	a.write(code, text, refused)
}

func (a *audited) write(code codes.Code, text string, refused bool) {
	r := &a.rec
	if !a.cfg.Audit.Wants(r.Class, refused) {
		return
	}
	r.Class = max(r.Class, audit.Read) // refused callers get a record for every method
	r.Code, r.Error, r.Refused, r.User = code.String(), text, refused, a.access.UserName(a.call)
	r.Nobody = r.User == "" && a.View().Auth.Enabled
	a.cfg.Audit.Write(r)
}

// watchRequest writes the record of a request on a watch stream.
func (c *service) watchRequest(ctx context.Context, q *pb.WatchRequest, err error) {
	if c.cfg.Audit == nil {
		return
	}
	call := access.CallOf(ctx)
	a := c.beginRecord(call, pb.Watch_Watch_FullMethodName)
	switch r := q.GetRequestUnion().(type) {
	case *pb.WatchRequest_CreateRequest:
		a.rec.Method += " create"
		a.rec.Touch("watch", "", r.CreateRequest.Key, r.CreateRequest.RangeEnd)
		if id := r.CreateRequest.WatchId; id != 0 {
			a.rec.Watch = &id
		}
	case *pb.WatchRequest_CancelRequest:
		a.rec.Method += " cancel"
		a.rec.Watch = &r.CancelRequest.WatchId
	}
	code, text := outcome(err)
	refused := refusesCaller(a.rec.Method, code, text)
	a.write(code, text, refused)
	call.Recorded.Store(true)
}

func outcome(err error) (codes.Code, string) {
	if err == nil {
		return codes.OK, ""
	}
	var known *wire.Error
	switch {
	case errors.As(err, &known):
		return known.Code(), known.Error()
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Code(), err.Error()
	}
	s := status.Convert(err)
	return s.Code(), s.Message()
}

// asksForAnotherID reports whether the first attempt of a write was turned away because of its
// request ID. It had no effect. The client sends it again, and that call has the record.
func asksForAnotherID(method string, err error) bool {
	if strings.HasPrefix(method, "/"+requestid.Service+"/") {
		return false
	}
	_, text := outcome(err)
	return text == requestid.Forgotten || text == requestid.NoRepeats
}

// refusesCaller reports whether a response rejects the caller, not the request.
func refusesCaller(method string, code codes.Code, text string) bool {
	return code == codes.PermissionDenied || code == codes.Unauthenticated ||
		code != codes.OK && method == pb.Auth_Authenticate_FullMethodName ||
		slices.ContainsFunc(refusals, func(e *wire.Error) bool {
			return strings.HasSuffix(text, e.Error())
		})
}

// refusals are errors that reject the caller. Some services return them with another code.
var refusals = []*wire.Error{wire.ErrPermissionDenied, wire.ErrUserEmpty, wire.ErrInvalidAuthToken}

// describe notes the keys, leases, members, users and roles of a request. It copies only the
// fields that it names, so that no secret gets into the log.
func (c *service) describe(r *audit.Record, req any) {
	switch q := req.(type) {
	case *raw:
		c.describeBody(r, q.b)
	case *pb.LeaseGrantRequest:
		r.Leases = some(q.ID)
	case *pb.LeaseRevokeRequest:
		r.Leases = []int64{q.ID}
	case *pb.LeaseTimeToLiveRequest:
		r.Leases = []int64{q.ID}
	case *pb.MemberRemoveRequest:
		r.Members = []uint64{q.ID}
	case *pb.MemberUpdateRequest:
		r.Members = []uint64{q.ID}
	case *pb.MemberPromoteRequest:
		r.Members = []uint64{q.ID}
	case *pb.MoveLeaderRequest:
		r.Members = []uint64{q.TargetID}
	case *pb.AlarmRequest:
		r.Members = []uint64{q.MemberID}
		if q.Action == pb.AlarmRequest_GET {
			r.Class = access.Methods[access.ListAlarms].Audit
		}
	case *pb.AuthenticateRequest:
		r.Login = q.Name
	case *pb.AuthUserAddRequest:
		r.OfUser = q.Name
	case *pb.AuthUserGetRequest:
		r.OfUser = q.Name
	case *pb.AuthUserDeleteRequest:
		r.OfUser = q.Name
	case *pb.AuthUserChangePasswordRequest:
		r.OfUser = q.Name
	case *pb.AuthUserGrantRoleRequest:
		r.OfUser, r.OfRole = q.User, q.Role
	case *pb.AuthUserRevokeRoleRequest:
		r.OfUser, r.OfRole = q.Name, q.Role
	case *pb.AuthRoleAddRequest:
		r.OfRole = q.Name
	case *pb.AuthRoleGetRequest:
		r.OfRole = q.Role
	case *pb.AuthRoleDeleteRequest:
		r.OfRole = q.Role
	case *pb.AuthRoleGrantPermissionRequest:
		r.OfRole, r.Permission = q.Name, q.GetPerm().GetPermType().String()
		r.Touch("grant", "", q.GetPerm().GetKey(), q.GetPerm().GetRangeEnd())
	case *pb.AuthRoleRevokePermissionRequest:
		r.OfRole = q.Role
		r.Touch("revoke", "", q.Key, q.RangeEnd)
	case *inspectpb.TreeRequest:
		r.Touch("inspect", "", q.Prefix, []byte(wire.Prefix(string(q.Prefix)).Hi))
	case *inspectpb.OverviewRequest:
		prefix := string(q.Prefix)
		if len(q.Queue) > 0 {
			prefix = string(q.Queue) + "/"
		}
		r.Touch("inspect", "", []byte(prefix), []byte(wire.Prefix(prefix).Hi))
	case interface { // all other requests of the Inspect service that name keys
		GetKey() []byte
		GetRangeEnd() []byte
	}:
		r.Touch("inspect", "", q.GetKey(), q.GetRangeEnd())
	}
}

// addKeys names the first key of a request in the trace of its call, as etcd does.
func (c *service) addKeys(span trace.Span, method string, req any) {
	if !span.IsRecording() {
		return
	}
	r := audit.Record{Method: method}
	c.describe(&r, req)
	if key, end, ok := r.First(); ok {
		span.SetAttributes(attribute.String("key", key), attribute.String("range_end", end))
	}
}

// describeBody does the same for a request that is not decoded.
func (c *service) describeBody(r *audit.Record, b []byte) {
	var name, key []byte
	var lease int64
	n := keyNotes{rec: r}
	switch r.Method {
	case pb.KV_Range_FullMethodName, pb.KV_RangeStream_FullMethodName:
		if q, ok := wire.ParseRangeRequest(b); ok {
			n.noteRange(&q)
		}
	case pb.KV_Put_FullMethodName:
		if q, ok := wire.ParsePut(b); ok {
			n.notePut(&q)
		}
	case pb.KV_DeleteRange_FullMethodName:
		if q, ok := wire.ParseDelete(b); ok {
			n.noteDelete(&q)
		}
	case pb.KV_Txn_FullMethodName:
		if t, ok := wire.ParseTxnOf(b, c.cfg.MaxTxnOps); ok && !t.TooMany {
			n.noteTxn(t)
		}
	case pb.Lease_LeaseKeepAlive_FullMethodName:
		if id, ok := wire.ParseLeaseID(b); ok {
			r.Leases = some(id)
		}
	case access.LockMethod, access.CampaignMethod:
		d := wire.Decoder{Bytes: wire.ByteFields{1: &name}, Ints: wire.IntFields{2: &lease}}
		if d.Decode(b) {
			r.Touch("claim", "", name, nil)
			r.Leases = some(lease)
		}
	case access.SetLimitMethod, access.RemoveLimitMethod:
		describeLimit(r, b)
	case access.UnlockMethod:
		d := wire.Decoder{Bytes: wire.ByteFields{1: &key}}
		if d.Decode(b) {
			r.Touch("delete", "", key, nil)
		}
	case access.LeaderMethod, access.ObserveMethod:
		d := wire.Decoder{Bytes: wire.ByteFields{1: &name}}
		if d.Decode(b) {
			r.Touch("claims", "", name, nil)
		}
	case access.ProclaimMethod, access.ResignMethod:
		leader := wire.Decoder{Bytes: wire.ByteFields{2: &key}, Ints: wire.IntFields{4: &lease}}
		d := wire.Decoder{Sub: map[protowire.Number]func([]byte) bool{1: leader.Decode}}
		if d.Decode(b) {
			op := "put"
			if r.Method == access.ResignMethod {
				op = "delete"
			}
			r.Touch(op, "", key, nil)
			r.Leases = some(lease)
		}
	}
}

func some(lease int64) []int64 {
	if lease == 0 {
		return nil
	}
	return []int64{lease}
}

// describeTxn notes the operations of both branches, and then the comparisons. The operations of
// a nested transaction belong to the branch that it is in.
func describeTxn(r *audit.Record, t *wire.TxnRequest, in string) {
	for i, branch := range [][]wire.Op{t.Success, t.Failure} {
		name := in
		if name == "" {
			name = [...]string{"success", "failure"}[i]
		}
		for j := range branch {
			switch op := &branch[j]; {
			case op.Range != nil:
				r.Touch("range", name, op.Range.Key, op.Range.End)
			case op.Put != nil:
				r.Touch("put", name, op.Put.Key, nil)
			case op.Delete != nil:
				r.Touch("delete", name, op.Delete.Key, op.Delete.End)
			case op.Txn != nil:
				describeTxn(r, op.Txn, name)
			}
		}
	}
	for i := range t.Compare {
		r.Touch("compare", in, t.Compare[i].Key, t.Compare[i].End)
	}
}

// describeResponse notes the IDs that the server has chosen.
func describeResponse(r *audit.Record, resp any) {
	switch a := resp.(type) {
	case *pb.LeaseGrantResponse:
		r.Leases = []int64{a.ID}
	case *pb.MemberAddResponse:
		r.Members = []uint64{a.GetMember().GetID()}
	}
}

// revisionOf returns the revision in the header of a response, or 0 if there is none.
func revisionOf(resp any) int64 {
	switch a := resp.(type) {
	case *wire.Frame:
		h, _ := head(a)
		var rev int64
		d := wire.Decoder{Ints: wire.IntFields{3: &rev}}
		d.Decode(h)
		return rev
	case interface{ GetHeader() *pb.ResponseHeader }:
		return a.GetHeader().GetRevision()
	}
	return 0
}

// head returns the header of a response, and the bytes after it in the same buffer.
func head(f *wire.Frame) (header, rest []byte) {
	if len(f.Bufs) == 0 {
		return nil, nil
	}
	num, typ, n := protowire.ConsumeTag(f.Bufs[0])
	if n < 0 || num != 1 || typ != protowire.BytesType {
		return nil, nil
	}
	header, m := protowire.ConsumeBytes(f.Bufs[0][n:])
	if m < 0 {
		return nil, nil
	}
	return header, f.Bufs[0][n+m:]
}

func txnSucceeded(resp any) bool {
	f, ok := resp.(*wire.Frame)
	if !ok {
		return false
	}
	_, rest := head(f)
	num, typ, n := protowire.ConsumeTag(rest)
	return n > 0 && num == 2 && typ == protowire.VarintType
}
