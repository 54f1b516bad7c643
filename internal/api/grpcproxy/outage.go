package grpcproxy

import (
	"context"
	"time"

	"google.golang.org/grpc/connectivity"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/connstate"
)

// outageLogInterval is the time between two warnings. The reason can change during an outage.
const outageLogInterval = 10 * time.Second

// logOutages says why no member can be reached, because clients see only their timeouts. It ends
// with the proxy.
func (p *Proxy) logOutages(c *client.Client) {
	conn := c.ActiveConnection()
	var warned time.Time
	for p.ctx.Err() == nil {
		state := conn.GetState()
		if state == connectivity.TransientFailure && time.Since(warned) >= outageLogInterval {
			if reason := connstate.Reason(p.ctx, conn); reason != "" {
				p.cfg.Logger.Warn("cannot connect to any member", "endpoints", c.Endpoints(),
					"error", reason)
				warned = time.Now()
			}
		}
		ctx, cancel := context.WithTimeout(p.ctx, outageLogInterval)
		conn.WaitForStateChange(ctx, state)
		cancel()
	}
}
