package v3

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// limitsServer sets, removes and lists limits. Etcd has no such service. Rules are
// google.protobuf.Struct messages with the fields of limits.Rule; names are encoded in base64.
type limitsServer struct {
	*service
	Limits
}

func limitsDesc(s *limitsServer) *grpc.ServiceDesc {
	return serviceOf("cairn.Limits",
		unary(access.SetLimitMethod, rawHandler(s.set).unary),
		unary(access.RemoveLimitMethod, rawHandler(s.remove).unary),
		unary(access.ListLimitsMethod, rawHandler(s.list).unary))
}

// maxLimitBytes is larger than every valid rule.
const maxLimitBytes = 4 * limits.MaxName

// parseLimit gives the JSON of a Struct to parse.
func parseLimit[T any](body []byte, parse func([]byte) (T, error)) (limit T, _ error) {
	if len(body) > maxLimitBytes {
		return limit, status.Errorf(codes.InvalidArgument, "cairn: a limit of %d bytes is too long", len(body))
	}
	q := &structpb.Struct{}
	if proto.Unmarshal(body, q) != nil {
		return limit, wire.Malformed()
	}
	text, err := protojson.Marshal(q)
	if err == nil {
		limit, err = parse(text)
	}
	if err != nil {
		return limit, status.Errorf(codes.InvalidArgument, "cairn: %v", err)
	}
	return limit, nil
}

// describeLimit notes whose limit a request sets or removes, also if its figures are wrong.
func describeLimit(r *audit.Record, body []byte) {
	target, err := parseLimit(body, func(text []byte) (t limits.Target, err error) {
		err = json.Unmarshal(text, &t)
		return t, err
	})
	switch {
	case err != nil: // the call fails, and its record has the reason
	case target.Kind == limits.User:
		r.OfUser = string(target.Name)
	case target.Kind == limits.Prefix:
		keys := target.Range()
		r.Touch("limit", "", []byte(cmp.Or(keys.Lo, "\x00")), []byte(cmp.Or(keys.Hi, "\x00")))
	}
}

func (s *limitsServer) set(ctx context.Context, body []byte) (*wire.Frame, error) {
	r, err := parseLimit(body, limits.ParseRule)
	if err != nil {
		return nil, err
	}
	who, err := s.access.Identify(ctx)
	if err == nil {
		err = s.SetLimit(ctx, who, r)
	}
	return encoded(new(emptypb.Empty), err)
}

func (s *limitsServer) remove(ctx context.Context, body []byte) (*wire.Frame, error) {
	t, err := parseLimit(body, limits.ParseTarget)
	if err != nil {
		return nil, err
	}
	who, err := s.access.Identify(ctx)
	if err == nil {
		err = s.RemoveLimit(ctx, who, &t)
	}
	return encoded(new(emptypb.Empty), err)
}

// list returns all rules. Rules of prefixes also have the present number of keys and bytes.
func (s *limitsServer) list(ctx context.Context, _ []byte) (*wire.Frame, error) {
	if err := s.Read(ctx); err != nil {
		return nil, err
	}
	v := s.View()
	all := &structpb.ListValue{}
	for r := range v.Limits.All() {
		one := &structpb.Struct{}
		if err := protojson.Unmarshal(r.Append(nil), one); err != nil {
			return nil, status.Errorf(codes.Internal, "cairn: %v", err)
		}
		if r.Kind == limits.Prefix {
			one.Fields["keys"] = structpb.NewNumberValue(float64(v.KV.Count(r.Range())))
			one.Fields["bytes"] = structpb.NewNumberValue(float64(v.KV.Bytes(r.Range())))
		}
		all.Values = append(all.Values, structpb.NewStructValue(one))
	}
	return encoded(&structpb.Struct{Fields: map[string]*structpb.Value{
		"limits": structpb.NewListValue(all)}}, nil)
}

// encoded returns a message as a frame, or the error if there is one.
func encoded(m proto.Message, err error) (*wire.Frame, error) {
	if err != nil {
		return nil, err
	}
	b, err := proto.Marshal(m)
	if err != nil {
		return nil, err
	}
	f := &wire.Frame{}
	f.Add(b)
	return f, nil
}

// checkQuota rejects a write early that would exceed a quota. Because this member may lag, it waits
// for a current view and checks again before it rejects.
func (c *service) checkQuota(ctx context.Context, judge func(*machine.View) error) error {
	if judge(c.View()) == nil {
		return nil
	}
	if err := c.Read(ctx); err != nil {
		return err
	}
	err := judge(c.View())
	c.cfg.Metrics.RefusedBy(err)
	return c.withoutForeignCount(ctx, err)
}

// withoutForeignCount removes the count from the error of a quota, unless the caller may read all
// keys that it counts.
func (c *service) withoutForeignCount(ctx context.Context, err error) error {
	e, ok := errors.AsType[*limits.Exceeded](err)
	if !ok || e.Would == 0 {
		return err
	}
	id, unknown := c.access.Identify(ctx)
	if unknown == nil && c.View().Auth.Allow(id, auth.Read(e.Rule.Range())) == nil {
		return err
	}
	return &limits.Exceeded{Rule: e.Rule, What: e.What}
}

// allow rejects a request that would exceed a limit of operations per second, and counts the
// rejection. of is the rate in the table of endpoints.
func (c *service) allow(ctx context.Context, of access.Rate, count func(*access.Cost)) error {
	if c.unlimited {
		return nil
	}
	err := c.charge(ctx, count)
	if err == nil && c.cfg.Samples != nil {
		c.cfg.Samples.Take(ctx, c.access, of, count)
	}
	return err
}

func (c *service) charge(ctx context.Context, count func(*access.Cost)) error {
	err := c.access.Allow(ctx, count)
	c.cfg.Metrics.RefusedBy(err)
	return err
}
