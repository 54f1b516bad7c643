package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	// alarmLimit is the least part of the quota at which a member raises NOSPACE.
	alarmLimit = 0.75
	// historyLimit is the size from which on a history needs compaction, or a quarter of the quota.
	historyLimit = 512 << 20

	alarmStops = "alarm NOSPACE stops all writes: "
)

var defragment = words.Cairn("defrag", "--cluster", "--command-timeout", "1h")

// quotaFilled is the part of the quota that is used.
func quotaFilled(r *survey.Report) float64 {
	switch {
	case r.Quota <= 0:
		return 0
	case r.Server == survey.Etcd: // its free pages count, too
		return float64(r.Size) / float64(r.Quota)
	}
	return float64(r.InUse) / float64(r.Quota)
}

// oldBytes is a low estimate of the size of the history.
func oldBytes(r *survey.Report) int64 {
	if r.History == nil {
		return 0
	}
	return max(0, r.InUse-r.History.Live)
}

// space gives at most one finding, because all members have the same keys.
func (j *judge) space() {
	limiting := slices.DeleteFunc(slices.Clone(j.reports), func(r *survey.Report) bool {
		return r.Guest
	})
	if len(limiting) == 0 {
		return // the quota of a learner beside etcd stops no write
	}
	r := slices.MaxFunc(limiting, func(a, b *survey.Report) int {
		return cmp.Compare(quotaFilled(a), quotaFilled(b))
	})
	for _, other := range j.reports {
		if r.History == nil && other.History != nil { // all members have the same one
			with := *r
			with.History, r = other.History, &with
		}
	}
	percent := fmt.Sprint(int(100 * quotaFilled(r)))
	f := Finding{
		What: fmt.Sprintf("the database uses %s %% of the quota", percent),
		Values: values{"percent": percent, "used": fmt.Sprint(r.InUse),
			"quota": fmt.Sprint(r.Quota)},
	}
	alarms := j.raised()
	switch i := slices.IndexFunc(alarms, isNoSpace); {
	case i >= 0:
		j.noSpace(f, r, alarms[i])
		return
	case quotaFilled(r) > quotaLimit:
		f.Code = "quota"
	case oldBytes(r) > max(r.InUse/2, min(historyLimit, cmp.Or(r.Quota/4, historyLimit))) &&
		r.History.Compacted == 0 && !r.History.Automatic:
		f.Code = "no-compaction"
		f.What = "the database has never been compacted"
	default:
		return
	}
	makeRoom(&f, r)
	j.add(f)
}

func (j *judge) noSpace(f Finding, fullest *survey.Report, alarm string) {
	f.Code = "alarm-nospace"
	f.Severe, f.Values["alarm"] = true, alarm
	// An etcd before 3.6 does not tell its quota.
	unknown := slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.Server == survey.Etcd && r.Quota == 0
	})
	if unknown {
		f.What = "the database has reached the quota"
	}
	f.What = alarmStops + f.What
	switch short := j.shortOfMemory(quotaFilled(fullest)); {
	case slices.ContainsFunc(j.raised(), func(a string) bool { return !isNoSpace(a) }):
		f.Advice = "heal or restore the damaged member first, and ask again. Do not disarm " +
			"now: that ends all alarms, and clients would read damaged data"
		f.Values["cause"] = "corrupt"
	case short != nil:
		f.What = alarmStops
		freeMemory(&f, short)
		thenDisarm(&f)
	case unknown || quotaFilled(fullest) >= alarmLimit:
		makeRoom(&f, fullest)
		thenDisarm(&f)
	default:
		f.Advice, f.Values["cause"] = "there is space again: end the alarm", "ended"
		f.Commands = []words.Command{disarm}
	}
	j.add(f)
}

func thenDisarm(f *Finding) {
	f.Advice += ". Then run `" + disarm.String() + "`"
	if f.Commands != nil {
		f.Commands = append(f.Commands, disarm)
	}
}

// makeRoom adds what fills a database, and what helps.
func makeRoom(f *Finding, r *survey.Report) {
	if r.Server == survey.Etcd && r.InUse < r.Size/2 {
		f.Advice, f.Commands = "defragment: most of the file is free", []words.Command{defragment}
		return
	}
	if r.History == nil {
		f.Advice = `compact and defragment, as in "database space exceeded" in ` +
			"docs/guide/errors.md. If that frees too little, delete keys, or raise " +
			"--quota-backend-bytes"
		return
	}
	if oldBytes(r) <= r.InUse/4 {
		f.Advice = "restart all members with a larger --quota-backend-bytes. Or delete keys " +
			"(`cairn top` shows the large prefixes), compact and defragment"
		return
	}
	old := fmt.Sprint(100 * oldBytes(r) / r.InUse)
	f.Values["cause"], f.Values["history"] = "history", old
	f.What += ", and " + old + " % of it is history"
	if r.History.Automatic && !f.Severe { // somebody has chosen to keep this history
		f.Advice = "shorten --auto-compaction-retention, or raise --quota-backend-bytes"
		return
	}
	f.Advice = "compact and defragment; `cairn undo` and watchers that are behind lose the " +
		"older revisions. "
	if r.History.Automatic {
		f.Advice += "Shorten --auto-compaction-retention, or raise --quota-backend-bytes"
	} else {
		f.Advice += "With --auto-compaction-retention 1h, the members compact by themselves"
	}
	f.Commands = append(compaction(r.History, f.Severe), defragment)
}

// compaction returns the command that compacts the history, or nothing if that is done.
func compaction(h *survey.History, all bool) []words.Command {
	upTo := h.Revision
	if !all {
		upTo -= (upTo - h.Compacted) / 10 // watchers may need the newest revisions
	}
	if upTo <= h.Compacted {
		return nil
	}
	return []words.Command{
		words.Cairn("compaction", fmt.Sprint(upTo), "--physical", "--command-timeout", "1h")}
}

// fullBesideEtcd finds the members that refuse writes without an alarm. The steps space and memory
// tell what fills them.
func (j *judge) fullBesideEtcd() {
	for _, r := range j.reports {
		if r.DatabaseFull {
			j.add(Finding{
				Code:   "database-full",
				Severe: true,
				Member: r.Member,
				What:   "refuses the writes of its clients: its database or its index is full",
				Advice: "the etcd members go on. Compact, or restart this member with a higher " +
					"--quota-backend-bytes or --memory-limit",
			})
		}
	}
}
