//go:build long

package virtual_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/test/virtual"
)

// failureSeries matches the series that count failures of the server.
var failureSeries = regexp.MustCompile(`^(grpc_server_handled_total\{grpc_code="(Unknown|` +
	`FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded)"|` +
	`\w+_count\{success="false"|etcd_http_failed_total|etcd_server_\w+_fail)`)

func (s *story) countedFailures(m *virtual.Member) (lines []string) {
	_, page := m.Get("/metrics")
	for line := range strings.Lines(page) {
		if failureSeries.MatchString(line) && !strings.HasSuffix(line, " 0\n") {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestAClientThatLeavesIsNoFailureOfTheServer(t *testing.T) {
	for _, how := range []string{"cancels", "closes", "dies"} {
		t.Run(how, func(t *testing.T) {
			tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
				m := s.Members[0]
				s.putPods(100, 100_000)
				s.leased("lock/holder", 600)
				lease := s.leased("leased", 600)
				before := s.countedFailures(m)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()

				own, etcd, plain := s.Cairn(m.URL()), s.at(m), s.Conn(m.URL())
				own.Watch(ctx, "key")
				etcd.Watch(ctx, "pods/", clientv3.WithPrefix(), clientv3.WithRev(1))
				s.ok(etcd.KeepAlive(ctx, lease))
				s.ok(pb.NewKVClient(plain).RangeStream(ctx, allPods()))
				s.ok(pb.NewMaintenanceClient(plain).Snapshot(ctx, &pb.SnapshotRequest{}))
				observer, err := plain.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true},
					"/v3electionpb.Election/Observe")
				require.NoError(t, err)
				require.NoError(t, observer.SendMsg(wrapperspb.String("lock")))
				go func() {
					_ = plain.Invoke(ctx, "/v3lockpb.Lock/Lock", wrapperspb.String("lock"),
						&emptypb.Empty{})
				}()
				time.Sleep(time.Second)

				switch how {
				case "cancels":
					cancel()
				case "dies":
					s.CutClients()
					time.Sleep(10 * time.Millisecond)
				}
				_, _, _ = own.Close(), etcd.Close(), plain.Close()
				s.Repair()
				time.Sleep(10 * time.Second)
				require.Equal(t, before, s.countedFailures(m))
				require.Positive(t, s.metric(m, `grpc_server_handled_total{grpc_code="Canceled",`+
					`grpc_method="RangeStream",grpc_service="etcdserverpb.KV",`+
					`grpc_type="server_stream"}`))
			})
		})
	}
}

// The client cancels the call at its deadline, but the server has failed.
func TestACallThatTimesOutIsAFailureOfTheServer(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		m := s.Followers()[0]
		m.Isolate()
		_, err := pb.NewKVClient(s.Conn(m.URL())).Range(s.within(time.Second), allPods())
		require.Error(t, err)
		time.Sleep(10 * time.Second)
		require.Contains(t, strings.Join(s.countedFailures(m), ""),
			`grpc_code="Unavailable",grpc_method="Range"`)
	})
}
