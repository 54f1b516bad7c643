package measure

import (
	"context"
	"net"
	"time"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/relay"
)

// keepApart delays all peer traffic to and from a member that has not started, until ctx ends.
func keepApart(ctx context.Context, m *process.Server, roundTrip time.Duration) error {
	if roundTrip == 0 {
		return nil
	}
	public, hidden, err := m.HidePeerPort()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", public)
	if err != nil {
		return err
	}
	link := &relay.Link{Delay: roundTrip / 2}
	go link.Serve(ctx, l, hidden)
	return nil
}
