package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestBelowSizeNeedsALeaderWhoseAutopilotHasAPlaceToFill(t *testing.T) {
	for name, c := range map[string]struct {
		member int // 0 leads
		report survey.Autopilot
		found  bool
	}{
		"below its size":     {0, survey.Autopilot{Enabled: true, Size: 4}, true},
		"at its size":        {0, survey.Autopilot{Enabled: true, Size: 3}, false},
		"an older release":   {0, survey.Autopilot{Enabled: true}, false},
		"without autopilot":  {0, survey.Autopilot{Size: 4}, false},
		"a follower is late": {1, survey.Autopilot{Enabled: true, Size: 4}, false},
	} {
		visits, found := healthy(), false
		visits[c.member].Report.Autopilot = &c.report
		for _, f := range Judge(visits, now) {
			found = found || f.Code == "below-size"
		}
		require.Equal(t, c.found, found, name)
	}
}
