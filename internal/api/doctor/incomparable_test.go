package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestAMemberThatNobodyCouldCompareIsNamedOnce(t *testing.T) {
	var visits []survey.Visit
	for _, id := range []string{"a", "b", "c"} {
		visits = append(visits, survey.Visit{Endpoint: id, Report: &survey.Report{Member: id}})
	}
	visits[0].Report.Incomparable, visits[1].Report.Incomparable = []string{"c"}, []string{"c"}

	j := newJudge(visits, time.Time{})
	j.incomparable()
	require.Len(t, j.found, 1)
	require.True(t, j.found[0].Severe)
	require.Equal(t, "[cairn ctl check --against c --endpoints a]", fmt.Sprint(j.found[0].Commands))
}
