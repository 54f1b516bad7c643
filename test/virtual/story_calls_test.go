//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/virtual"
)

// requireCallsOnStreams lets members renew leases and hear each other for a while.
func (s *story) requireCallsOnStreams() {
	s.t.Helper()
	time.Sleep(10 * time.Second)
	before := s.CallRequests()
	time.Sleep(20 * time.Second)
	require.Equal(s.t, before, s.CallRequests())
	require.EqualValues(s.t, s.Voters*(s.Voters-1), s.CallStreams())
}

func TestRenewalsAndReportsNeedRequestsOnlyWithoutTheirStream(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		var sessions []*concurrency.Session
		for i := range 9 {
			sessions = append(sessions, s.session(s.at(s.nth(i)), 5))
			time.Sleep(200 * time.Millisecond)
		}
		s.requireCallsOnStreams() // a new cluster needs no step for that
		for _, mishap := range []func(){
			s.BreakCalls,
			s.StallCalls,
			s.BreakLinks,
			func() { s.ok(s.at(s.Leader()).MoveLeader(s.ctx, s.id(s.Followers()[0]))) },
			func() {
				m := s.Followers()[0]
				m.Crash()
				s.start(m)
			},
		} {
			mishap()
			s.requireCallsOnStreams()
			for i, session := range sessions {
				require.NoError(t, session.Ctx().Err(), "session %d", i)
			}
		}
	})
}

func TestARenewalDoesNotWaitForTheCallOfAnotherLease(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		k := s.at(s.Followers()[0])
		closed := s.leased("closed", 60)
		time.Sleep(5 * time.Second) // until its first checkpoint
		open := s.leased("open", 60)
		for _, m := range s.Members {
			m.SlowLog(virtual.Hang)
		}
		defer s.Repair()
		for range 16 {
			go func() { _, _ = k.KeepAliveOnce(s.within(time.Second), closed) }()
			time.Sleep(5 * time.Millisecond)
		}
		s.requireQuickRenewal(k, open)
	})
}

func TestARenewalDoesNotWaitForALeaderThatIsReplaced(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		k, lease := s.at(s.Followers()[0]), s.leased("key", 60)
		s.requireQuickRenewal(k, lease)
		s.Leader().Isolate()
		began := time.Now()
		response, err := k.KeepAliveOnce(s.ctx, lease)
		require.NoError(t, err)
		require.EqualValues(t, 60, response.TTL)
		require.Less(t, time.Since(began), 5*time.Second, "the timeout of a stream or a request")
	})
}

func (s *story) requireQuickRenewal(k *clientv3.Client, lease clientv3.LeaseID) {
	s.t.Helper()
	s.ok(k.KeepAliveOnce(s.within(50*time.Millisecond), lease))
}
