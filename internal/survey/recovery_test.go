package survey

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

var (
	foundedHistory = (*history.History)(nil).Begin(history.Founded, history.Mark{Sum: 1}, 0)
	forcedHistory  = foundedHistory.Begin(history.Forced, history.Mark{Index: 50, Sum: 2}, 0)
)

// lettered returns members whose name, ID and URLs are one letter.
func lettered(names string) (all []Member) {
	for name := range strings.SplitSeq(names, "") {
		all = append(all, Member{ID: name, Name: name, URLs: []string{name},
			PeerURLs: []string{name}})
	}
	return all
}

// survivor is one of five voters, without a leader. A term of 0 stands for an unknown log.
func survivor(name string, applied, term, last uint64, changes ...func(*Report)) Visit {
	r := &Report{Member: name, Name: name, Cluster: "7", Members: lettered("abcde"),
		Applied: applied, Position: &history.Position{History: foundedHistory, Index: applied}}
	if term > 0 {
		r.Last = cluster.Progress{Member: 1, Term: term, Index: last}
	}
	for _, change := range changes {
		change(r)
	}
	return Visit{Endpoint: name, Report: r}
}

func inHistory(h *history.History) func(*Report) {
	return func(r *Report) { r.Position.History = h }
}

func alarmFor(member string) func(*Report) {
	return func(r *Report) { r.Alarms = []string{Alarm("CORRUPT", member)} }
}

func TestRecoveryNamesTheBetterSource(t *testing.T) {
	failed := func(at string, f wire.LinkFault) Visit {
		return Visit{Endpoint: at, Err: io.EOF, Fault: f}
	}
	for i, c := range []struct {
		other Visit
		want  string
	}{
		{survivor("c", 9, 3, 13), "c has newer data"},
		{survivor("c", 9, 4, 11), "c has newer data"},
		{survivor("x", 13, 3, 13), "x has newer data"},
		{survivor("a", 11, 3, 11), ""},
		{survivor("a", 9, 2, 99), ""},
		{survivor("a", 9, 3, 12), "a has the same data"},
		{survivor("c", 12, 3, 12), ""},
		{survivor("c", 11, 0, 0), "c has newer data"},
		{survivor("c", 9, 3, 9, inHistory(forcedHistory)), "c has newer data"},
		{survivor("c", 9, 3, 9, inHistory(history.Restore(nil, 5, 1))), "c has another history"},
		{survivor("c", 9, 3, 9, func(r *Report) { r.Position = nil }), "does not tell"},
		{survivor("a", 13, 3, 13, alarmFor("a")), ""},
		{survivor("c", 11, 3, 11, alarmFor("b")), "and those of c are not"},
		{survivor("c", 9, 3, 9, alarmFor("b")), ""}, // the alarm has ended
		{failed("c", wire.LinkStarting), "c still reads its data"},
		{failed("c", wire.LinkSecret), "two clusters take writes"},
		{failed("c", wire.LinkCertificate), "two clusters take writes"},
		{failed("c", wire.LinkRejected), "two clusters take writes"},
		{failed("x", wire.LinkSecret), ""}, // no member has this address
		{failed("c", wire.LinkOtherCluster), ""},
		{failed("c", wire.LinkDown), ""},
		{failed("c", ""), ""},
	} {
		got := JudgeRecovery([]Visit{survivor("b", 10, 3, 12), c.other})
		require.Empty(t, got.Refusal, i)
		require.Len(t, got.Objections, min(len(c.want), 1), i)
		require.Contains(t, strings.Join(got.Objections, ""), c.want, i)
	}
}

func TestRecoveryListsAllObjections(t *testing.T) {
	me := survivor("b", 10, 3, 12, alarmFor("b"))
	me.Report.ArchiveLead = ArchiveLead{Timeline: "T", Revision: 5, Index: 20}
	got := JudgeRecovery([]Visit{me, {Endpoint: "c", Fault: wire.LinkSecret}})
	require.Regexp(t, `damaged.*\n.*T ends at revision 5 \(entry 20\).*\nc runs`,
		strings.Join(got.Objections, "\n"))
}

func TestRecoveryWarnsOfWhatItCannotKnow(t *testing.T) {
	me := survivor("b", 10, 3, 12)
	me.Report.ArchiveLead.Error = "timeout"
	got := JudgeRecovery([]Visit{me, survivor("a", 13, 3, 13, alarmFor("a")),
		{Endpoint: "c", Fault: wire.LinkDown}, {Endpoint: "d", Err: ErrJoiner}, {Endpoint: "e"}})
	require.Empty(t, got.Objections)
	require.Regexp(t, `a has newer data, but.*\nthe archive may.*\n.*have stopped: e\..*\n`+
		`if a, c, d, e start.*$`, strings.Join(got.Warnings, "\n"))
}

func TestNoRecoveryBesideAQuorum(t *testing.T) {
	a, b, c := survivor("a", 9, 3, 9), survivor("b", 9, 3, 9), survivor("c", 9, 3, 9)
	require.Empty(t, JudgeRecovery([]Visit{a, b, b}).Refusal)
	require.Contains(t, JudgeRecovery([]Visit{a, b, c}).Refusal, "needs no recovery")
	b.Quorum = true
	require.Contains(t, JudgeRecovery([]Visit{a, b}).Refusal, "b still works with a quorum")
}

func TestLearnersAreNoQuorum(t *testing.T) {
	learners := func(r *Report) { r.Members[1].Learner, r.Members[2].Learner = true, true }
	got := JudgeRecovery([]Visit{survivor("a", 9, 3, 9, learners),
		survivor("b", 9, 3, 9, learners), survivor("c", 9, 3, 9, learners)})
	require.Empty(t, got.Refusal)
}

// Without a quorum, a member cannot raise an alarm.
func TestDamageWithoutAnAlarmCountsInARecovery(t *testing.T) {
	damaged := survivor("a", 9, 3, 9, func(r *Report) { r.Damaged = true })
	sound := survivor("b", 9, 3, 9)
	require.Len(t, JudgeRecovery([]Visit{damaged, sound}).Objections, 1)
	require.Empty(t, JudgeRecovery([]Visit{sound, damaged}).Objections)
}

func TestARehearsalHidesNoOtherTrouble(t *testing.T) {
	v := survivor("a", 9, 3, 9)
	v.Report.Archive = &Archive{Promotion: &Promotion{Outlived: true}}
	require.Equal(t, "no leader", v.Trouble())
	v.Report.Leader = "a"
	require.Equal(t, "a standby was promoted", v.Trouble())
	require.Empty(t, v.Outage())
	v.Report.Archive.Promotion.Outlived = false
	require.Equal(t, "a standby was promoted", v.Outage())
}

func TestAMajorityWithADamagedMemberIsNotCalledAQuorum(t *testing.T) {
	visits := []Visit{survivor("a", 9, 3, 9), survivor("b", 9, 3, 9), survivor("c", 9, 3, 9)}
	require.Contains(t, JudgeRecovery(visits).Refusal, "has a quorum")

	visits[2] = survivor("c", 12, 3, 12, alarmFor("c"))
	require.Contains(t, JudgeRecovery(visits).Refusal, "are damaged or cannot write: c.")
	require.Empty(t, JudgeRecovery(visits[:2]).Refusal, "after the operator has stopped it")
}
