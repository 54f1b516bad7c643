//go:build long

package virtual_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/test/virtual"
)

// The machine of a member goes silent, so no connection is closed. The clients only renew leases.
func TestAShortSessionOutlivesASilentMember(t *testing.T) {
	for _, ttl := range []int{6, 10} {
		for i := range 3 {
			t.Run(fmt.Sprintf("ttl=%d/member=%d", ttl, i), func(t *testing.T) {
				tell(t, virtual.Features{}, func(t *testing.T, s *story) {
					sessions := s.sessionsAtEachMember(ttl)
					s.Members[i].Unplug()
					time.Sleep(time.Minute)
					for _, session := range sessions {
						require.NoError(t, session.Ctx().Err())
					}
					s.Repair()
				})
			})
		}
	}
}

// sessionsAtEachMember returns sessions that renew at different members and different times.
func (s *story) sessionsAtEachMember(ttl int) (sessions []*concurrency.Session) {
	for i := range 12 {
		c := s.Cairn(s.URLs()...)
		time.Sleep(150 * time.Millisecond)
		for range i { // calls go to the members in turn
			s.ok(c.TimeToLive(s.ctx, 1))
		}
		session, err := concurrency.NewSession(c, concurrency.WithTTL(ttl))
		require.NoError(s.t, err)
		sessions = append(sessions, session)
	}
	time.Sleep(5 * time.Second)
	return sessions
}
