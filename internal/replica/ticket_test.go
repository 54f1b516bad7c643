package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The state machine refuses a command in its result. The answer itself has no error then.
func TestARefusedCompactionIsNotReportedAsDone(t *testing.T) {
	r := &Replica{compacting: true}
	r.historyCompacted(5, Answer{Result: &machine.Result{Err: wire.ErrCompacted}})
	require.False(t, r.compacting)
	require.Empty(t, r.pending.Events)
}
