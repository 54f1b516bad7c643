package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestTheDoctorNamesWhoWaits(t *testing.T) {
	v := healthy()
	v[1].Report.Waiting = []survey.Waiting{
		{Queue: "writes", Client: "burst", Connection: "10.0.0.8:1", Calls: 900, Seconds: 0.02},
		{Queue: "reads", Client: "batch", Connection: "10.0.0.9:2", Calls: 70, Seconds: 1.25},
		{Queue: "reads", Client: "other", Connection: "10.0.0.7:3", Calls: 2, Seconds: 0.2},
	}
	found := Judge(v, now)
	require.Len(t, found, 1)
	require.Equal(t, `70 reads of "batch" wait for their turn, for up to 1.2 s, `+
		"most of them from 10.0.0.9:2", found[0].What)
	require.False(t, found[0].Severe)

	v[1].Report.Sync.Waiting = 10
	for _, f := range Judge(v, now) {
		require.NotEqual(t, "calls-wait", f.Code, "the disk is the cause")
	}
}
