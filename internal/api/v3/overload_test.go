package v3

import (
	"context"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

// idleStream is a stream on which nothing is sent.
type idleStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s idleStream) Context() context.Context { return s.ctx }

func TestEachRefusalCountsForItsGate(t *testing.T) {
	registry := prometheus.NewRegistry()
	s := newTestServer(t, newMember(t), func(c *Config) { c.Metrics = NewMetrics(registry, false) })
	unary := func(method string, size int, result error) error {
		_, err := s.interceptor.unary(t.Context(), &raw{[]byte(strings.Repeat("n", size))},
			&grpc.UnaryServerInfo{FullMethod: method},
			func(context.Context, any) (any, error) { return nil, result })
		return err
	}
	want := map[string]float64{}
	for _, gate := range wire.Overloads {
		want[string(gate)] = 0
	}
	require.Equal(t, wire.ErrNoSpace, unary(pb.KV_Put_FullMethodName, 0, wire.ErrNoSpace))
	require.Equal(t, want, refusalsByGate(t, registry))

	waiting := &s.Memory().Waiting
	waiting.Add(waiting.Size)
	defer waiting.Add(-waiting.Size)
	for gate, err := range map[string]error{
		"apply_gap":   unary(pb.KV_Put_FullMethodName, 0, wire.OverloadApplyGap),
		"lock_memory": unary(access.LockMethod, 1<<20, nil), // refused before its handler
		"lease_requests": s.interceptor.stream(nil, idleStream{ctx: t.Context()},
			&grpc.StreamServerInfo{FullMethod: pb.Lease_LeaseKeepAlive_FullMethodName},
			func(any, grpc.ServerStream) error { return wire.OverloadLeaseRequests }),
	} {
		require.Equal(t, wire.ErrTooManyRequests.GRPCStatus(), status.Convert(err), gate)
		want[gate]++
	}
	require.Equal(t, want, refusalsByGate(t, registry))
}

func refusalsByGate(t *testing.T, registry *prometheus.Registry) map[string]float64 {
	families, err := registry.Gather()
	require.NoError(t, err)
	counts := map[string]float64{}
	for _, family := range families {
		if family.GetName() == "cairn_too_many_requests_total" {
			for _, m := range family.GetMetric() {
				counts[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
			}
		}
	}
	return counts
}
