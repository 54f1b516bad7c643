//go:build e2e && linux

package network

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"
)

// figures has the measured times of this run, for the table at its end.
var figures struct {
	mu   sync.Mutex
	rows []string
}

// measured records times. With -strict, it fails the test if one of them exceeds the limit. The
// limit 0 means none.
func measured(t testing.TB, what string, bound time.Duration, took ...time.Duration) {
	t.Helper()
	slices.Sort(took)
	limit := "-"
	if bound > 0 {
		limit = bound.String()
	}
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/1e6) }
	row := fmt.Sprintf("%s\t%d\t%s\t%s\t%s\t%s", what, len(took), ms(took[0]), ms(took[len(took)/2]),
		ms(took[len(took)-1]), limit)
	figures.mu.Lock()
	figures.rows = append(figures.rows, row)
	figures.mu.Unlock()
	t.Logf("%s: %v, bound %s", what, took, limit)
	if *strict && bound > 0 {
		require.LessOrEqual(t, took[len(took)-1], bound, what)
	}
}

// percentile returns the time that the given share of the times does not exceed.
func percentile(took []time.Duration, share float64) time.Duration {
	if len(took) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(took))
	return s[min(len(s)-1, int(share*float64(len(s))))]
}

// longestSync writes and syncs a small file on this machine's disk for the time d, and returns the
// duration of the slowest sync.
func longestSync(t testing.TB, d time.Duration) (longest time.Duration) {
	f, err := os.Create(filepath.Join(t.TempDir(), "sync"))
	require.NoError(t, err)
	defer f.Close()
	// real time: only -strict measures this
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		began := time.Now()
		_, err := f.WriteAt(make([]byte, 4096), 0)
		require.NoError(t, err)
		require.NoError(t, f.Sync())
		longest = max(longest, time.Since(began))
	}
	return longest
}

// report prints the table.
func report() {
	if len(figures.rows) == 0 {
		return
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "measured\ttimes\tleast (ms)\tmedian\tmost\tbound\t")
	for _, r := range figures.rows {
		fmt.Fprintln(w, r+"\t")
	}
	_ = w.Flush()
}
