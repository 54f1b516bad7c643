package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestAllJudgesAgree in test/virtual has whole members. These are the cases that it cannot make.
func TestTheDoctorGuessesOnlyWithoutAVerdict(t *testing.T) {
	sick := func(c wire.Cause) *survey.Health {
		return survey.HealthOf(wire.Verdict{Health: wire.Health{Cause: c, Stage: wire.StageSick}})
	}
	for name, c := range map[string]struct {
		health   *survey.Health
		missing  uint64 // entries of the leader
		waiting  float64
		findings string
		trouble  string
	}{
		"busy":                   {&survey.Health{}, 9000, 0, "[]", ""},
		"an older one is behind": {nil, 9000, 0, "[behind]", ""},
		"an older one hangs":     {nil, 1, 4, "[disk-hangs]", "its disk does not answer"},
		"all disks hang":         {&survey.Health{}, 0, 4, "[disk-hangs]", "its disk does not answer"},
		"behind": {sick(wire.CauseBehind), 1, 0, "[behind]",
			"it is far behind the leader"},
		"nobody hears it": {sick(wire.CauseNoQuorum), 0, 0, "[no-leader]", "no leader"},
		"slower":          {&survey.Health{Slow: true}, 0, 0, "[slower-disk]", ""},
		"a later cause":   {&survey.Health{Cause: "new", Reason: "news"}, 0, 0, "[]", "news"},
	} {
		v := healthy()
		v[0].Report.Applied, v[0].Report.Commit = 100+c.missing, 100+c.missing
		v[1].Report.Applied, v[1].Report.Commit = 100+c.missing, 100+c.missing
		v[2].Report.Health, v[2].Report.Sync.Waiting = c.health, c.waiting
		var codes []string
		for _, f := range Judge(v, now) {
			codes = append(codes, f.Code)
		}
		require.Equal(t, c.findings, fmt.Sprint(codes), name)
		require.Equal(t, c.trouble, v[2].Trouble(), name)
	}
}
