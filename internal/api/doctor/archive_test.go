package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestArchiveFindings(t *testing.T) {
	found := func(leader, follower *Archive) (text string) {
		for _, f := range Judge([]Visit{
			{Report: &Report{Member: "1", Leader: "1", IsLeader: true, Archive: leader}},
			{Report: &Report{Member: "2", Leader: "1", Archive: follower}},
		}, time.Time{}) {
			if strings.HasPrefix(f.Code, "archive") {
				text += fmt.Sprintln(f.Code, f.Severe, f.What)
			}
		}
		return text
	}
	require.Empty(t, found(nil, nil))
	require.Empty(t, found(&Archive{Delay: 59}, &Archive{}))
	require.Regexp(t, "^archive-late true .* 60 s behind", found(&Archive{Delay: 60}, nil))
	require.Regexp(t, "^archive-late false .*: denied", found(&Archive{LastError: "denied"}, nil))
	require.Regexp(t, "^archive-late .* without --archive", found(nil, &Archive{}))
	require.Regexp(t, "^archive-shared .* timeline T", found(&Archive{Shared: "T"}, nil))
}
