//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/virtual"
)

// The periodic renewals of many clients wait for each other. That must cost none its lease.
func TestRenewalsThatShareRoundsKeepTheirLeases(t *testing.T) {
	for name, c := range map[string]struct{ distance, sync time.Duration }{
		"one room":      {},
		"three regions": {distance: 50 * time.Millisecond},
		"slow disks":    {sync: 200 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, virtual.Features{Distance: c.distance}, func(t *testing.T, s *story) {
				var sessions []*concurrency.Session
				for i := range 36 {
					ttl := []int{2, 5, 10, 10}[i%4]
					sessions = append(sessions, s.session(s.at(s.nth(i)), ttl))
					time.Sleep(97 * time.Millisecond)
				}
				for _, m := range s.Members {
					m.SlowDisk(c.sync)
				}
				time.Sleep(20 * time.Second)

				leader := s.at(s.Leader())
				began := time.Now()
				s.ok(leader.KeepAliveOnce(s.ctx, sessions[3].Lease()))
				// Like each read, it may wait for an eighth of a round trip until its round begins.
				roundTrip := 2 * c.distance
				require.Less(t, time.Since(began), roundTrip+roundTrip/8+5*time.Millisecond)

				s.ok(leader.MoveLeader(s.ctx, s.id(s.Followers()[0])))
				time.Sleep(20 * time.Second)
				for i, session := range sessions {
					require.NoError(t, session.Ctx().Err(), "session %d", i)
				}
			})
		})
	}
}
