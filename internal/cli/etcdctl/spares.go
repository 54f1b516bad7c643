package etcdctl

import (
	"context"
	"fmt"
	"sync"

	"github.com/cairn-kv/cairn/client"
)

// SpareTest reports whether a spare of autopilot answers at an endpoint.
type SpareTest func(ctx context.Context, cfg *client.Config, endpoint string) bool

// FindSparesWith sets the test that WithoutSpares uses.
func (s *Session) FindSparesWith(f SpareTest) { s.app.isSpare = f }

// WithoutSpares returns the endpoints for a command that asks each one by itself. Clients list the
// spares, too, which answer no call. If there are only spares, they stay, and the command fails.
func (s *Session) WithoutSpares(ctx context.Context, cfg *client.Config) []string {
	return s.app.withoutSpares(ctx, cfg)
}

func (a *app) withoutSpares(ctx context.Context, cfg *client.Config) (others []string) {
	// The test cannot use the dialer of DialOptions.
	if len(cfg.Endpoints) < 2 || a.isSpare == nil || a.DialOptions != nil {
		return cfg.Endpoints
	}
	ctx, cancel := context.WithTimeout(ctx, a.flags.dialTimeout)
	defer cancel()
	spare := make([]bool, len(cfg.Endpoints))
	var asking sync.WaitGroup
	for i, ep := range cfg.Endpoints {
		asking.Go(func() { spare[i] = a.isSpare(ctx, cfg, ep) })
	}
	asking.Wait()
	notes := ""
	for i, ep := range cfg.Endpoints {
		if spare[i] {
			notes += ep + " is a spare without data, and is left out\n"
		} else {
			others = append(others, ep)
		}
	}
	if len(others) == 0 {
		return cfg.Endpoints
	}
	_, _ = fmt.Fprint(a.Stderr, notes)
	return others
}
