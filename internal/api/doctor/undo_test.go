package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestDescribeUndoReach(t *testing.T) {
	const older = ". Older moments need a backup or an archive."
	noon := time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)
	for want, members := range map[string][]survey.UndoReach{
		"the first write.":                        {{Revision: 1}, {}},
		"rev:7 (2027-01-02 12:00:00 UTC)" + older: {{Revision: 7}, {Revision: 7, Time: noon}},
		"rev:3, with the history of m2" + older:   {{Revision: 7, Time: noon}, {Revision: 3}},
	} {
		visits := []survey.Visit{{}}
		for i, reach := range members {
			visits = append(visits,
				survey.Visit{Report: &survey.Report{Name: fmt.Sprint("m", i+1), Undo: reach}})
		}
		require.Equal(t, "Undo reaches back to "+want, DescribeUndoReach(visits))
	}
	require.Empty(t,
		DescribeUndoReach([]survey.Visit{{Report: &survey.Report{Server: survey.Etcd}}}))
}
