package sim

import (
	"github.com/cairn-kv/cairn/internal/wire"
)

// callerOf gives the writes of keys each kind of caller in turn.
func callerOf(c *wire.Command) func() wire.Caller {
	switch c.Kind {
	case wire.KindPut, wire.KindDeleteRange, wire.KindTxn, wire.KindV2:
		return func() wire.Caller { return wire.Caller(c.ID % 3) }
	}
	return nil
}

// noteRefusal reports whether an error lets a client send its command again.
func (s *system) noteRefusal(command uint64, err error) bool {
	refused := wire.IsRefusal(err) || err == wire.ErrTimeoutUnsent
	if refused {
		s.refusals = append(s.refusals, command)
	}
	return refused
}

// checkRefusals checks that no such command has reached the log.
func (s *system) checkRefusals() {
	for _, id := range s.refusals {
		if at, applied := s.truth.firstApplied(id); applied {
			fail("refusal", "command %x was refused, but is applied at %v", id, at)
		}
	}
}
