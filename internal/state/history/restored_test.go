package history

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Members that were restored from different backups have equal logs, but other keys.
func TestOnlyTheChecksumTellsTwoRestoresApart(t *testing.T) {
	restored := func(checksum ID) Position {
		return Position{History: Restore(nil, checksum, 3), Index: 3}
	}
	require.False(t, restored(1).Conflicts(restored(1)))
	require.True(t, restored(1).Conflicts(restored(2)))
	require.False(t, restored(1).Agrees(restored(2)))
}
