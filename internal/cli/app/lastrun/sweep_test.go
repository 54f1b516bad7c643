package lastrun_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/cli/app/lastrun"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/test/clitest"
)

func TestASweepDeletesOnlyTheRecordsOfRetiredJobs(t *testing.T) {
	const day = 24 * time.Hour
	m, now := clitest.Start(t, func(*frame.Session) {}), time.Now()
	put := func(name string, age, period time.Duration, result string) {
		r := jobrecord.Next(nil, "vm", name+"/1", now.Add(-age), period)
		r.Result = result
		m.Put(0, name+jobrecord.Suffix, r.Encode())
	}
	put("cron/overdue", 29*day, day, jobrecord.OK)
	put("cron/monthly", 200*day, 28*day, jobrecord.OK)
	put("cron/once", 900*day, 36_500*day, jobrecord.OK)
	put("cron/of-0.10.0", 900*day, 0, jobrecord.OK)
	put("cron/running", 40*day, day, "")
	put("other/retired", 40*day, day, jobrecord.OK)
	m.Put(0, "cron/running/1", "", "cron/setting.last-run", "2020-01-01")
	kept := slices.Collect(maps.Keys(m.All()))
	for n := range 120 {
		put(fmt.Sprintf("cron/orders/%d/ship", n), 40*day, day, []string{"", "ok", "stopped"}[n%3])
	}

	jobs, _, err := lastrun.Find(t.Context(), m.Client, "cron/orders/", now)
	require.NoError(t, err)
	require.Empty(t, jobs)
	require.NoError(t, lastrun.Sweep(t.Context(), m.Client, "cron/orders/999/ship", now))
	require.ElementsMatch(t, kept, slices.Collect(maps.Keys(m.All())))
}
