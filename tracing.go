package cairn

import (
	"context"

	"github.com/cairn-kv/cairn/internal/api/tracing"
)

func (s *Server) openTracing(ctx context.Context) (err error) {
	t := &s.cfg.Tracing
	if !t.Enabled {
		return nil
	}
	s.tracer, err = tracing.Open(ctx, tracing.Config{Address: t.Address, ServiceName: t.ServiceName,
		InstanceID: t.InstanceID, SamplingRate: t.SamplingRate, Logger: s.log})
	return err
}
