package lifecycle

import (
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
)

// revisionEpoch is 2025-01-01 UTC, in seconds of unix time. The count from it has at most 14 digits
// until 2056, which is what clients in Lua print exactly.
const revisionEpoch = 1735689600

// clockRevision returns a revision that no cluster has reached yet: see
// docs/decisions/archive.md#the-clock-raises-the-revision.
func (p *Process) clockRevision() int64 {
	now := time.Now
	if clock := p.Config.Env().Clock; clock != nil {
		now = clock
	}
	return max(0, int64(now().Sub(time.Unix(revisionEpoch, 0))/replica.RevisionEvery))
}
