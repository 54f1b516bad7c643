//go:build long

package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
)

func TestManyLeasesEndInTime(t *testing.T) {
	const leases, apply = 100_000, 10 * time.Microsecond
	for _, tc := range []struct {
		name    string
		commit  time.Duration
		largest int // group
	}{
		{"a fast disk", 300 * time.Microsecond, 150},
		{"a cluster in three zones", 5 * time.Millisecond, 500},
		{"a busy member", 15 * time.Millisecond, maxRevokes},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d, now := NewDeadlines(), sec(2)
			for id := range int64(leases) {
				d.grant(0, lease.Lease{ID: id, TTL: 2})
			}
			for n := 0; d.Due(now); n++ {
				revoke, _ := d.Tick(now, noKeys)
				require.LessOrEqual(t, len(revoke), tc.largest)
				took := tc.commit + time.Duration(len(revoke))*apply
				if n == 50 {
					took += 100 * time.Millisecond // one slow sync
				}
				d.Pace(took)
				now += took
				require.Less(t, now, sec(2+3))
			}
		})
	}
}
