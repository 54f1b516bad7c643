package programs

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

func TestAJobBecomesOverdueWithoutAChangeOfKeys(t *testing.T) {
	m := newMember(t, 1<<30)
	m.putJob("backup", jobrecord.OK)
	require.Empty(t, m.snapshot().Report.Problems)
	m.now = m.now.Add(3 * time.Hour)
	require.Len(t, m.snapshot().Report.Problems, 1)
}

func TestAHugeRecordHidesNoOtherProgram(t *testing.T) {
	m := newMember(t, 2*maxValue)
	m.put(roster.Prefix("shop")+"a:1", strings.Repeat("x", 3*maxValue), 7)
	m.putJob("backup", "exit status 3")
	s := m.snapshot()
	require.Empty(t, s.Unknown)
	require.Len(t, s.Report.Problems, 1)
}
