package survey

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// ArchiveLead tells what the archive has beyond the log of a member.
type ArchiveLead struct {
	Timeline string `json:"timeline,omitempty"` // its URL; empty if the member has everything
	Index    uint64 `json:"index,omitempty"`
	Revision int64  `json:"revision,omitempty"`
	Promoted bool   `json:"promoted,omitempty"`
	// Recovered is set if the timeline is that of a recovery from another member.
	Recovered bool   `json:"recovered,omitempty"`
	Error     string `json:"error,omitempty"` // why the archive may have more
}

// Recovery is the verdict on a recovery from the data of one member.
type Recovery struct {
	// Refusal is set if a majority of the voters runs. Nobody can overrule it.
	Refusal string
	// Objections name a better source, or members that may still serve. The operator can overrule
	// them, so the list is complete.
	Objections []string
	// Warnings are the risks that no survey can rule out.
	Warnings []string
}

// JudgeRecovery judges a survey of the peer ports. Its first visit must have the report of the
// survivor, and all reports must be of its cluster.
func JudgeRecovery(visits []Visit) Recovery {
	reports := reportsOf(visits)
	me := reports[0]
	verdict := Recovery{Refusal: quorumIn(visits, reports)}
	verdict.compareSurvivors(me, reports)
	verdict.compareArchive(me)
	verdict.judgeAbsent(visits)
	verdict.judgeReturn(me, reports)
	return verdict
}

func (r *Recovery) object(format string, args ...any) {
	r.Objections = append(r.Objections, fmt.Sprintf(format, args...))
}

func (r *Recovery) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func quorumIn(visits []Visit, reports []*Report) string {
	const needless = `the cluster has a quorum, and needs no recovery. If it does not work, run ` +
		`"cairn doctor"`
	switch i := slices.IndexFunc(visits, func(v Visit) bool { return v.Quorum }); {
	case i == 0:
		return needless
	case i > 0:
		return visits[i].Report.Name + " still works with a quorum, so a recovery would make two " +
			"clusters. Repair the network between the members"
	}
	answers := func(m Member) bool {
		return slices.ContainsFunc(visits, func(v Visit) bool { return v.Report != nil && v.at(m) })
	}
	// Only the lists of the others count: the survivor may have an outdated one.
	quorumOf := func(counts func(Member) bool) bool {
		return slices.ContainsFunc(reports[1:], func(r *Report) bool { return r.quorumOf(counts) })
	}
	unfit := unfitToLead(reports)
	fit := func(m Member) bool {
		return answers(m) &&
			!slices.ContainsFunc(unfit, func(o Member) bool { return o.ID == m.ID })
	}

	switch {
	case quorumOf(fit):
		return needless
	case quorumOf(answers):
		return fmt.Sprintf("a majority runs, but it has no leader that serves, and these members "+
			"are damaged or cannot write: %s. They may have the only copy of the last writes, so "+
			"start another member if you can. If none can come back, stop them, keep their files, "+
			"and run the command on a sound member", namesOf(unfit))
	}
	return ""
}

func unfitToLead(reports []*Report) (unfit []Member) {
	alarms := NewestAlarms(reports)
	for _, r := range reports {
		if r.Damaged || r.Failure != "" || slices.Contains(alarms, Alarm("CORRUPT", r.Member)) {
			unfit = append(unfit, Member{ID: r.Member, Name: r.Name})
		}
	}
	return unfit
}

// at reports whether the visit went to the peer port of a member.
func (v Visit) at(m Member) bool {
	return slices.Contains(m.PeerURLs, v.Endpoint) || v.Report != nil && v.Report.Member == m.ID
}

// quorumOf reports whether some of the voters in the member's list are a quorum.
func (r *Report) quorumOf(counts func(Member) bool) bool {
	balance := 0
	for _, m := range r.Members {
		switch {
		case m.Learner:
		case counts(m):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// compareSurvivors lets all survivors choose the same one, or two commands at once would make two
// clusters.
func (r *Recovery) compareSurvivors(me *Report, reports []*Report) {
	alarms := NewestAlarms(reports)
	corrupt := func(o *Report) bool {
		return o.Damaged || slices.Contains(alarms, Alarm("CORRUPT", o.Member))
	}
	var sound []*Report
	for _, o := range reports {
		switch {
		case o.Position == nil:
			r.object("%s runs, and does not tell which data it has. Stop it for good", o.Name)
		case descent(me, o) == 0 && Parted(me, o):
			r.object("%s has another history: it holds %v, and %s holds %v. Stop the one whose "+
				"data you give up", o.Name, o.Position, me.Name, me.Position)
		case !corrupt(o):
			if o.Position.Index > 0 { // else it could not recover
				sound = append(sound, o)
			}
		case compareLogs(me, o) < 0:
			r.warn("%s has newer data, but they are damaged. Keep its files", o.Name)
		}
	}
	if len(sound) == 0 {
		r.object("its data are damaged (alarm CORRUPT), so it would take no writes. Start a " +
			"sound member, or restore the archive or a backup")
		return
	}
	best := slices.MaxFunc(sound, func(a, b *Report) int {
		return cmp.Or(compareLogs(a, b), cmp.Compare(b.Name, a.Name),
			cmp.Compare(b.Member, a.Member))
	})
	switch {
	case best == me:
	case corrupt(me):
		r.object("its data are damaged (alarm CORRUPT), and those of %s are not. Run the command "+
			"there", best.Name)
	case compareLogs(me, best) < 0:
		r.object("%s has newer data. Run the command there", best.Name)
	default:
		r.object("%s has the same data, and only one survivor may recover. Run the command "+
			"there, or stop that member for good", best.Name)
	}
}

// descent is positive if a recovery has made the history of a out of that of b, and negative in the
// reverse case.
func descent(a, b *Report) int {
	switch {
	case a.Position.Replaces(*b.Position):
		return 1
	case b.Position.Replaces(*a.Position):
		return -1
	}
	return 0
}

// compareLogs is raft's order for a vote. A follower can have an acknowledged write in its log, and
// never learn that it may apply it. Without Last, a report tells only what is applied.
func compareLogs(a, b *Report) int {
	if a.Last.Member == 0 || b.Last.Member == 0 {
		return cmp.Or(descent(a, b), cmp.Compare(a.Position.Index, b.Position.Index))
	}
	return cmp.Or(descent(a, b), cmp.Compare(a.Last.Term, b.Last.Term),
		cmp.Compare(a.Last.Index, b.Last.Index))
}

// compareArchive only warns of a store that is down: the recovery deletes nothing there.
func (r *Recovery) compareArchive(me *Report) {
	lead := me.ArchiveLead
	if lead.Timeline != "" {
		r.object("%s", lead.Advice(me))
	} else if lead.Error != "" {
		r.warn("the archive may have newer writes, but %s cannot read it (%s)", me.Name, lead.Error)
	}
}

// Advice says what to do in place of a recovery from the member of r.
func (l ArchiveLead) Advice(r *Report) string {
	if l.Promoted {
		return fmt.Sprintf("a standby of %s was promoted, so after a recovery two clusters take "+
			"writes. Use the standby", l.Timeline)
	}
	if l.Recovered {
		return fmt.Sprintf("another member has recovered, and has reached revision %d in %s. If "+
			"it still runs, two clusters take writes. Use that cluster, or restore its timeline. "+
			"If you have given it up, retire the timeline with \"cairn archive retire\"",
			l.Revision, l.Timeline)
	}
	return fmt.Sprintf("the archive has newer data than %s: %s ends at revision %d (entry %d), "+
		"and %[1]s holds %[5]s. Restore the archive, as in docs/guide/archive.md",
		r.Name, l.Timeline, l.Revision, l.Index, r.Holds)
}

// judgeAbsent finds out which of the members without a report may still run.
func (r *Recovery) judgeAbsent(visits []Visit) {
	var unknown []Member
	for _, m := range unheard(visits) {
		own := slices.DeleteFunc(slices.Clone(visits), func(v Visit) bool { return !v.at(m) })
		switch i := slices.IndexFunc(own, func(v Visit) bool { return v.Fault.Alive() }); {
		case displaced(visits, m):
		case i >= 0:
			if text := objectionTo(m, own[i]); !slices.Contains(r.Objections, text) {
				r.object("%s", text)
			}
		case !slices.ContainsFunc(own, func(v Visit) bool { return v.Fault == wire.LinkDown }):
			unknown = append(unknown, m)
		}
	}
	if len(unknown) > 0 {
		r.warn("nobody can tell whether these members have stopped: %s. If they still run, two "+
			"clusters take writes. Turn their machines off", namesOf(unknown))
	}
}

// judgeReturn also counts the members that run without data: their volumes may be unmounted.
func (r *Recovery) judgeReturn(me *Report, reports []*Report) {
	var rivals []Member
	for _, o := range reports {
		if o.quorumOf(func(m Member) bool { return m.ID != me.Member }) {
			rivals = append(rivals, o.Members...)
		}
	}
	rivals = slices.DeleteFunc(rivals, func(m Member) bool { return m.ID == me.Member })
	if len(rivals) > 0 {
		r.warn("if %s start on their old files and do not reach %s, two clusters take writes. "+
			"Move these files to a safe place", namesOf(rivals), me.Name)
	}
}

// displaced reports whether another process has the address of a member.
func displaced(visits []Visit, m Member) bool {
	return slices.ContainsFunc(visits, func(v Visit) bool {
		return v.at(m) && (errors.Is(v.Err, ErrJoiner) || v.Fault == wire.LinkOtherCluster ||
			v.Report != nil && v.Report.Member != m.ID)
	})
}

func objectionTo(m Member, v Visit) string {
	if v.Fault == wire.LinkStarting {
		return fmt.Sprintf("%s still reads its data, which may be newer. Run the command again "+
			"later, or stop that member for good", cmp.Or(m.Name, m.ID))
	}
	return fmt.Sprintf("%s runs, but the connection is refused (%s). If it has a quorum, two "+
		"clusters take writes. Repair what \"cairn doctor\" names, or stop that member for good",
		cmp.Or(m.Name, m.ID), Reason(v.Err))
}

func namesOf(members []Member) string {
	var names []string
	for _, m := range members {
		names = append(names, cmp.Or(m.Name, m.ID))
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
