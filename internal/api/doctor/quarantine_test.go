package doctor

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestAQuarantinedMemberIsRemovedOnlyWhileAllRun(t *testing.T) {
	for running, want := range map[int][]string{
		3: {"cairn member remove 1 --endpoints http://b"},
		2: nil,
	} {
		visits := healthy()[:running]
		visits[1].Report.Server = survey.Etcd
		odd := visits[0].Report
		odd.Damaged, odd.Health = true, &survey.Health{Cause: wire.CauseCorrupt.String()}
		found := slices.DeleteFunc(Judge(visits, now), func(f Finding) bool {
			return f.Code != "quarantined"
		})
		require.Len(t, found, 1)
		require.Equal(t, fmt.Sprint(want), fmt.Sprint(found[0].Commands))
	}
}

func TestAQuarantineAmongCairnsNeedsNoEtcd(t *testing.T) {
	visits := healthy()
	odd := visits[0].Report
	odd.Damaged, odd.Health = true, &survey.Health{Cause: wire.CauseCorrupt.String()}
	found := Judge(visits, now)[0]
	require.Equal(t, "quarantined", found.Code)
	require.NotContains(t, found.What+found.Advice, "etcd")
	require.Empty(t, found.Commands)
}
