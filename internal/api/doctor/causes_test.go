package doctor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

// cutOff breaks all connections of the member c.
func cutOff(v []survey.Visit, reason string) {
	for _, visit := range v {
		for i, p := range visit.Report.Peers {
			if p.ID == "3" || visit.Report.Member == "3" {
				visit.Report.Peers[i] = survey.Peer{ID: p.ID, LastError: reason}
			}
		}
	}
	v[2].Report.Leader = ""
}

// inConsole is cutOff, as a member sees it that asks the others at their peer ports.
func inConsole(reason string) func([]survey.Visit) {
	return func(v []survey.Visit) {
		cutOff(v, reason)
		v[0].Member, v[1].Member = "1", "2"
		v[2] = survey.Visit{Endpoint: "c", Member: "3", Err: errors.New(reason)}
	}
}

// TestDoctor in test/e2e/network has the cases with one failure and the command line.
func TestEachCauseGivesOneFinding(t *testing.T) {
	for want, change := range map[string]func(v []survey.Visit){
		"[no-answer:3]":        inConsole("connection refused"),
		"[peer-certificate:3]": inConsole("x509: certificate signed by unknown authority"),
		"[other-cluster:3]":    inConsole("cluster ID mismatch"),
		"[disk-full:1 not-connected:3]": func(v []survey.Visit) {
			cutOff(v, "timeout")
			v[0].Report.DiskFull, v[0].Report.DiskSize = true, 1
		},
		"[not-connected:3]": func(v []survey.Visit) { // it has missed the end of an alarm
			cutOff(v, "timeout")
			v[0].Report.Applied, v[1].Report.Applied = 90_000, 90_000
			v[2].Report.Alarms = []string{survey.Alarm("NOSPACE", "1")}
		},
		"[not-connected:3 no-leader:]": func(v []survey.Visit) { // a and b could elect one
			cutOff(v, "timeout")
			v[0].Report.Leader, v[0].Report.IsLeader, v[1].Report.Leader = "", false, ""
		},
		"[no-leader:]": func(v []survey.Visit) {
			v[0].Report.Leader, v[1].Report.Leader, v[2].Report.Leader = "", "", ""
		},
		"[far-member:3]": func(v []survey.Visit) {
			v[0].Report.Peers[1].RoundTrip, v[1].Report.Peers[1].RoundTrip = 0.2, 0.2
			v[2].Report.Peers[0].RoundTrip = 0.2
		},
		"[]": func(v []survey.Visit) { // after the advice for a far member
			v[0].Report.Peers[1].RoundTrip, v[0].Report.Heartbeat = 0.2, 0.25
		},
		"[alarm-corrupt:2]": func(v []survey.Visit) {
			v[0].Report.Alarms = []string{survey.Alarm("CORRUPT", "2")}
			v[1].Report.Failure, v[1].Report.Leader, v[1].Report.Commit = "damaged", "", 90_000
		},
	} {
		v := healthy()
		change(v)
		var got []string
		for _, f := range Merge(Judge(append(v, v[0]), now)) {
			got = append(got, f.Code+":"+f.Member)
		}
		require.Equal(t, want, fmt.Sprint(got))
	}
}

func TestAdviceForSpaceDoesNoHarm(t *testing.T) {
	v := healthy()
	v[0].Report.InUse = 900
	require.Regexp(t, "^compact", Judge(v, now)[0].Advice, "the history is not known")

	v[1].Report.History = &survey.History{Revision: 100}
	require.Contains(t, Judge(v, now)[0].Commands[0].String(), "compaction 90 ")
	v[1].Report.History.Automatic = true
	require.Empty(t, Judge(v, now)[0].Commands)

	v[0].Report.Alarms = []string{survey.Alarm("NOSPACE", "1")}
	require.Contains(t, Judge(v, now)[0].Commands, disarm)
	v[0].Report.Alarms = append(v[0].Report.Alarms, survey.Alarm("CORRUPT", "2"))
	require.NotContains(t, fmt.Sprint(Judge(v, now)), disarm.String())
}
