package measure

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// measureFor measures the work that start begins, for 10 s of virtual time.
func measureFor(t *testing.T, start func(context.Context, *openLoop)) report.Sample {
	sample := report.Sample{}
	synctest.Test(t, func(t *testing.T) {
		l := &openLoop{subject: &subject{plan: &Plan{Paced: 10 * time.Second}}}
		l.active, l.deactivate = context.WithCancel(t.Context())
		l.measuring.Store(true)
		start(t.Context(), l)
		time.Sleep(l.subject.plan.Paced)
		l.measuring.Store(false)
		l.stop()
		l.into(sample)
	})
	return sample
}

func TestASlowServerGetsTheSameCalls(t *testing.T) {
	withLatency := func(d time.Duration) report.Sample {
		return measureFor(t, func(ctx context.Context, l *openLoop) {
			l.every(100, func(int) error {
				return l.call(ctx, func(ctx context.Context) error { return clock.Sleep(ctx, d) })
			})
		})
	}
	fast, slow, silent := withLatency(0), withLatency(3*time.Second), withLatency(time.Hour)
	require.InEpsilon(t, 100, fast[report.Throughput], 0.1)
	require.Equal(t, fast[report.Throughput], slow[report.Throughput])
	require.InEpsilon(t, 3, slow[report.P99], 0.02)
	require.Zero(t, slow[report.Failed])
	require.InDelta(t, 10*fast[report.Throughput], silent[report.Failed], 0.5)
	require.InEpsilon(t, pacedCallLimit.Seconds(), silent[report.P99], 0.02)
}

// lateStream answers after a delay, or breaks.
type lateStream struct {
	grpc.ClientStream
	delay time.Duration
	err   error
	ended <-chan struct{}
}

func (lateStream) SendMsg(any) error { return nil }

func (s lateStream) RecvMsg(any) error {
	select {
	case <-time.After(s.delay):
	case <-s.ended:
	}
	return s.err
}

func TestEachRenewalOfTheMeasurementCounts(t *testing.T) {
	for name, c := range map[string]struct {
		stream lateStream
		p99    float64
		failed float64
	}{
		"answered at once":        {lateStream{delay: time.Millisecond}, 0.001, 0},
		"answered after the end":  {lateStream{delay: 3 * time.Second}, 3, 0},
		"never answered":          {lateStream{delay: time.Hour}, pacedCallLimit.Seconds(), 1},
		"on a stream that breaks": {lateStream{delay: time.Second / 2, err: errors.New("")}, 0.5, 1},
	} {
		t.Run(name, func(t *testing.T) {
			sample := measureFor(t, func(ctx context.Context, l *openLoop) {
				c.stream.ended = ctx.Done()
				open := func(context.Context, *grpc.StreamDesc, *grpc.ClientConn, string,
					...grpc.CallOption) (grpc.ClientStream, error) {
					return c.stream, nil
				}
				stream, _ := (&serviceRegistry{loop: l}).timeRenewals(ctx, nil, nil,
					pb.Lease_LeaseKeepAlive_FullMethodName, open)
				time.AfterFunc(9*time.Second, func() {
					_ = stream.SendMsg(nil)
					_ = stream.RecvMsg(nil)
				})
			})
			require.InEpsilon(t, c.p99, sample[report.RenewalP99], 0.02)
			require.Equal(t, c.failed, sample[report.Failed])
		})
	}
}

// oneKey is a store with one key, for transactions that compare its revision.
type oneKey struct {
	pb.KVClient
	revision int64 // 0 while the key does not exist
}

func (s *oneKey) Txn(_ context.Context, q *pb.TxnRequest, _ ...grpc.CallOption) (
	*pb.TxnResponse, error) {
	r := &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: 7}}
	r.Succeeded = q.Compare[0].GetModRevision() == s.revision
	if r.Succeeded {
		s.revision = r.Header.Revision
		return r, nil
	}
	r.Responses = []*pb.ResponseOp{
		{Response: &pb.ResponseOp_ResponseRange{ResponseRange: new(pb.RangeResponse)}}}
	return r, nil
}

func TestAnExpiredObjectIsWrittenAgain(t *testing.T) {
	store, k := new(oneKey), &controlPlane{loop: new(openLoop)}
	k.clients[0] = []*clientv3.Client{{KV: clientv3.NewKVFromKVClient(store, nil)}}
	require.NoError(t, k.update(t.Context(), 0, kubeObject{}, 10))
	store.revision = 0
	for range 2 { // the first write only corrects the cache
		require.NoError(t, k.update(t.Context(), 0, kubeObject{}, 10))
	}
	require.NotZero(t, store.revision)
}

func TestUsageIsThatOfTheMeanMember(t *testing.T) {
	self := new(process.Server)
	self.Cmd = &exec.Cmd{Process: &os.Process{Pid: os.Getpid()}}
	one := &subject{members: []*process.Server{self}}
	three := &subject{members: []*process.Server{self, self, self}}
	synctest.Test(t, func(t *testing.T) {
		before, err := one.CPU()
		require.NoError(t, err)
		sample, err := three.usageOver(t.Context(), time.Second)
		require.NoError(t, err)
		after, err := one.CPU()
		require.NoError(t, err)
		require.LessOrEqual(t, sample[report.CPUPerSecond], (after - before).Seconds())

		resident, err := self.Memory()
		require.NoError(t, err)
		require.InEpsilon(t, float64(resident.Now), sample[report.Memory], 0.5)
	})
}
