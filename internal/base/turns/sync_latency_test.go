package turns

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyLatencyWidensTheWindow(t *testing.T) {
	const ms = time.Millisecond
	batch := func(size int64, took time.Duration) Sync { return Sync{1000, size * quiet, took} }
	for name, c := range map[string]struct {
		syncs []Sync
		want  time.Duration
	}{
		"a slow disk":    {[]Sync{{1, 10, 50 * ms}, {1, 10, 50 * ms}}, 50 * ms},
		"a large value":  {[]Sync{{1, 1e6, 50 * ms}, {1, 1e6, 50 * ms}}, 50 * ms},
		"one slow sync":  {[]Sync{batch(1, 5*ms), batch(1, 5*ms), batch(1, 500*ms)}, 5 * ms},
		"a narrow disk":  {[]Sync{batch(1, 20*ms), batch(8, 160*ms), batch(64, 1280*ms)}, 20 * ms},
		"it slows down":  {[]Sync{batch(8, 5*ms), batch(8, 300*ms), batch(8, 300*ms)}, 290 * ms},
		"it gets faster": {[]Sync{batch(1, 50*ms), batch(1, 50*ms), batch(8, 5*ms)}, 5 * ms},
	} {
		l := NewLog(1)
		for _, s := range c.syncs {
			l.Synced(s)
		}
		require.Equal(t, Slack+4*c.want, l.target(), name)
		require.InDelta(t, firstWindow*4*int64(c.want)/int64(Slack), l.Window, 100, name)
	}
}
