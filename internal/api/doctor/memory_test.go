package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestFindingsAboutMemory(t *testing.T) {
	history := func(bytes, limit int64) survey.Index {
		return survey.Index{Bytes: bytes, Planned: 100, Limit: limit, Keys: 10, OldVersions: 1000}
	}
	compacted, alarm := &survey.History{Revision: 100, Compacted: 20},
		[]string{survey.Alarm("NOSPACE", "2")}
	for name, c := range map[string]struct {
		report survey.Report // of the member b
		want   string        // a regular expression for code, member, text, advice and commands
	}{
		"an older release": {survey.Report{Alarms: alarm}, "^alarm-nospace : .*there is space again"},
		"room":             {survey.Report{Index: history(80, 100), History: compacted}, "^$"},
		"no limit":         {survey.Report{Index: survey.Index{Bytes: 1 << 40}}, "^$"},
		"nearly full": {survey.Report{Index: history(81, 100), History: compacted},
			`^memory 2: its index uses 81 %.*stops all writes; compact, or .*compaction 92 `},
		"never compacted": {survey.Report{Index: history(26, 100),
			History: &survey.History{Revision: 100}},
			`^memory 2: .*--auto-compaction-retention 1h`},
		"a chosen retention": {survey.Report{Index: history(81, 100),
			History: &survey.History{Automatic: true}},
			`^memory 2: .*; shorten --auto-compaction-retention.*\[\]$`},
		"only keys": {survey.Report{Index: survey.Index{Bytes: 90, Planned: 100, Limit: 100,
			Keys: 10},
			History: compacted}, `^memory 2: .*; restart the member with more memory.*\[\]$`},
		"too large since its start": {survey.Report{Index: history(150, 900), History: compacted},
			`^memory 2: its index uses 150 %.*can run out of memory`},
		"the alarm": {survey.Report{Index: history(100, 100), History: compacted, Alarms: alarm},
			`^alarm-nospace 2: alarm NOSPACE stops all writes: its index uses 100 % of the memory` +
				`.*\[cairn compaction 100 [^\]]* cairn alarm disarm\]$`},
		"the quota is fuller": {survey.Report{Index: history(70, 100), Alarms: alarm, InUse: 999},
			"^alarm-nospace : .* of the quota"},
	} {
		v := healthy()
		r := v[1].Report
		r.Index, r.History, r.Alarms, r.InUse = c.report.Index, c.report.History, c.report.Alarms,
			c.report.InUse
		got, found := "", Judge(v, now)
		for _, f := range found {
			got += fmt.Sprintf("%s %s: %s; %s %v", f.Code, f.Member, f.What, f.Advice, f.Commands)
		}
		require.Regexp(t, c.want, got, name)
		require.LessOrEqual(t, len(found), 1, name)
		if len(found) == 1 && found[0].Member == "2" {
			require.Equal(t, found, MemoryFindings(v), name)
		} else {
			require.Empty(t, MemoryFindings(v), name)
		}
	}
}

func TestTheDoctorNamesTheQuotaForEtcd(t *testing.T) {
	v := healthy()
	v[0].Report.EtcdSize = 1000
	require.Empty(t, Judge(v, now))
	v[1].Report.EtcdSize = 90 << 20
	found := Judge(v, now)
	require.Len(t, found, 1)
	require.False(t, found[0].Severe)
	require.Contains(t, found[0].Advice, fmt.Sprint("--quota-backend-bytes ", 192<<20))
	v[1].Report.Quota = 0
	require.Empty(t, Judge(v, now))
}
