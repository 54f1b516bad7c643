package doctor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestAFullDiskIsTheFirstFinding(t *testing.T) {
	r := &survey.Report{Member: "1", DiskSize: 128 << 20, DiskDir: "/wal", DiskFull: true,
		Alarms: []string{survey.Alarm("NOSPACE", "1")}}
	first := Judge([]survey.Visit{{Report: r}}, time.Time{})[0]
	require.Contains(t, first.What, "its disk has 0 MiB left (/wal)")
	require.True(t, first.Severe)

	r.DiskFree, r.DiskFull = 100<<20, false
	for _, f := range Judge([]survey.Visit{{Report: r}}, time.Time{}) {
		require.NotEqual(t, "disk-full", f.Code, "a small volume is no problem")
	}
}
