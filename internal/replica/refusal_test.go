package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The disk may fill before the health of the member says so. No client retries after ErrNoSpace,
// although the other members have space.
func TestAFullDiskSendsAWriteToAnotherMember(t *testing.T) {
	for name, c := range map[string]struct {
		caller     wire.Caller
		cost       int
		status     Status
		redirected bool
	}{
		"a client that retries":   {caller: wire.CallerRetries, cost: 1, redirected: true},
		"a client that stays":     {caller: wire.CallerStays, cost: 1},
		"a write that frees data": {caller: wire.CallerRetries},
		"the only voter": {caller: wire.CallerRetries, cost: 1,
			status: Status{OnlyVoter: true}},
	} {
		s := newShared(&Config{Settings: Settings{RedirectClients: true}})
		s.status.Store(&c.status)
		ticket := &Ticket{Caller: func() wire.Caller { return c.caller }}
		write := &Attempt{Request: machine.Request{Cost: c.cost}}
		require.NoError(t, s.redirectWrite(ticket, write), name)

		s.MeasuredDisk(Disk{0, 1 << 40})
		require.Equal(t, c.redirected, wire.IsRefusal(s.redirectWrite(ticket, write)), name)
	}
}
