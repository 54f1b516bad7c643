package watch

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestWatchers: a client that does not read has revisions that wait for it, until it reads again.
func TestWatchers(t *testing.T) {
	k := newKeyspace(t)
	fast, slow := k.connect(Config{Label: "fast"}), k.connect(Config{Label: "slow"})
	for _, c := range []*client{fast, slow} {
		c.stream.Create(Create{Range: wire.Prefix("a/")})
		c.next()
	}
	fast.stream.Create(Create{Range: wire.One("b")})
	fast.next()
	infos := func(r wire.Range) (out []Info) {
		k.hub.Watchers(r, func(i Info) bool { out = append(out, i); return true })
		slices.SortFunc(out, func(a, b Info) int {
			return cmp.Or(cmp.Compare(a.Label.(string), b.Label.(string)),
				cmp.Compare(a.Range.Lo, b.Range.Lo))
		})
		return out
	}
	require.Len(t, infos(wire.Range{}), 3)
	require.Len(t, infos(wire.One("a/1")), 2)
	require.Empty(t, infos(wire.One("c")))

	slow.gate = make(chan struct{})
	for range 5 {
		k.put("a/1", "x")
	}
	await := func(want int64) {
		t.Helper()
		testtime.Until(t, "the delivery", func() bool {
			all := infos(wire.One("a/1"))
			return all[0].Waiting == 0 && all[0].Delivered == k.hub.Rev() && all[1].Waiting == want
		})
	}
	await(5)
	close(slow.gate)
	await(0)
	require.WithinDuration(t, time.Now(), infos(wire.Range{})[0].Since, time.Minute)

	// A watcher that reads from history says how far it is.
	fast.stream.Create(Create{Range: wire.One("a/1"), StartRevision: 2})
	testtime.Until(t, "empty queues", func() bool {
		return !slices.ContainsFunc(infos(wire.Range{}), func(i Info) bool { return i.Waiting > 0 })
	})
}
