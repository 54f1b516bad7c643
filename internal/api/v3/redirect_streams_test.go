package v3

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestWhenAStreamLeavesASickMember(t *testing.T) {
	const never = time.Duration(-1)
	lasting := func(c wire.Cause, e wire.Elsewhere) wire.Health {
		return wire.Health{Cause: c, Stage: wire.StageLasting, Elsewhere: e}
	}
	alone := lasting(wire.CauseNoQuorum, wire.ElsewhereUnknown)
	othersServe := lasting(wire.CauseNoQuorum, wire.ElsewhereYes)
	allOut := lasting(wire.CauseNoQuorum, wire.ElsewhereNo)
	hangs := lasting(wire.CauseLateLog, wire.ElsewhereUnknown)
	corrupt := lasting(wire.CauseCorrupt, wire.ElsewhereNo)
	election := wire.Health{Cause: wire.CauseNoQuorum, Stage: wire.StageSick}
	watch, user := streamKind{resumes: true}, streamKind{resumes: true, logsIn: true}
	renewals := streamKind{keepAlive: true, resumes: true, logsIn: true}
	plain := streamKind{resumes: true, plain: true}
	hurried := streamKind{resumes: true, plain: true, hurries: true}
	for name, c := range map[string]struct {
		stream streamKind
		health wire.Health
		ttl    time.Duration
		after  time.Duration
	}{
		"a free move":                  {watch, alone, 0, 0},
		"a plain watch":                {plain, alone, 0, 3 * time.Second},
		"a plain watch, a late disk":   {plain, hangs, 0, 3 * time.Second},
		"it requires a leader":         {hurried, alone, 0, 0},
		"an election":                  {watch, election, 0, never},
		"all are out":                  {watch, allOut, 0, never},
		"a login, perhaps in vain":     {user, alone, 0, 3 * time.Second},
		"the end of an election":       {user, othersServe, 0, 3 * time.Second},
		"a quorum has overtaken it":    {user, hangs, 0, 0},
		"a long lease":                 {renewals, alone, time.Minute, 3 * time.Second},
		"a short lease":                {renewals, alone, 6 * time.Second, time.Second},
		"the leader renews":            {renewals, hangs, time.Minute, never},
		"a client that does not retry": {streamKind{}, othersServe, 0, never},
		"wrong data":                   {streamKind{}, corrupt, 0, 0},
	} {
		after := never
		if c.stream.needsAnother(c.health) {
			after = c.stream.patience(c.health, time.Second, c.ttl)
		}
		require.Equal(t, c.after, after, name)
	}
}

func TestAStreamKnowsItsShortestLease(t *testing.T) {
	var s movableStream
	for _, ttl := range []int64{0, 60, 5, 0, 30} { // 0 is for a lease that has ended
		s.renewed(ttl)
	}
	require.EqualValues(t, 5, s.shortestTTL.Load())
}
