package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

const moreMemory = "more memory (--memory-limit, and the limit of its container)"

// indexPartOf returns the part of a limit that the index uses. It is 0 if the limit is not known.
func indexPartOf(x survey.Index, limit int64) float64 {
	if limit <= 0 {
		return 0
	}
	return float64(x.Bytes) / float64(limit)
}

func indexFilled(x survey.Index) float64 { return indexPartOf(x, x.Planned) }

// hasHistory reports whether a compaction would make the index much smaller.
func hasHistory(x survey.Index) bool { return x.OldVersions > x.Keys/3 }

func fullestIndex(reports []*survey.Report) *survey.Report {
	return slices.MaxFunc(reports, func(a, b *survey.Report) int {
		return cmp.Compare(indexFilled(a.Index), indexFilled(b.Index))
	})
}

// MemoryFindings returns the findings about the memory of members, for "cairn status".
func MemoryFindings(visits []survey.Visit) []Finding {
	j := newJudge(visits, time.Time{})
	j.space()
	j.memory()
	return slices.DeleteFunc(j.found, func(f Finding) bool { return f.Values["index"] == "" })
}

// shortOfMemory returns the member whose index keeps the alarm NOSPACE from ending, or nil. It
// leaves the alarm to the quota if that is fuller.
func (j *judge) shortOfMemory(quotaFilled float64) (fullest *survey.Report) {
	most := max(quotaLimit, quotaFilled)
	for _, r := range j.reports {
		if part := indexPartOf(r.Index, r.Index.Limit); !r.Learner && part >= most {
			fullest, most = r, part
		}
	}
	return fullest
}

// memory warns before an index is full. It names only the member that will be first, because all
// have the same keys.
func (j *judge) memory() {
	if len(j.reports) == 0 || slices.ContainsFunc(j.found, func(f Finding) bool {
		return f.Values["index"] != ""
	}) {
		return
	}
	r := fullestIndex(j.reports)
	// Without compactions, the end is certain. So this warning comes earlier.
	forgotten := indexFilled(r.Index) > 0.25 && r.Index.OldVersions > r.Index.Keys &&
		r.History != nil && r.History.Compacted == 0 && !r.History.Automatic &&
		!slices.ContainsFunc(j.found, func(f Finding) bool { return f.Values["history"] != "" })
	if indexFilled(r.Index) <= quotaLimit && !forgotten {
		return
	}
	f := Finding{Code: "memory", Values: values{}}
	freeMemory(&f, r)
	if r.Learner || r.Index.Limit != r.Index.Planned {
		f.What += "; the member can run out of memory"
	} else {
		f.What += "; at 100 %, the alarm NOSPACE stops all writes"
	}
	j.add(f)
}

// freeMemory adds what fills the index of a member, and what helps.
func freeMemory(f *Finding, r *survey.Report) {
	x := r.Index
	percent := fmt.Sprint(int(100 * indexFilled(x)))
	f.Member = r.Member
	f.What += fmt.Sprintf("its index uses %s %% of the memory that it may have (%s), for %d keys "+
		"and %d old versions", percent, words.Size(x.Planned), x.Keys, x.OldVersions)
	f.Values["percent"], f.Values["index"] = percent, fmt.Sprint(x.Bytes)
	f.Values["keys"], f.Values["versions"] = fmt.Sprint(x.Keys), fmt.Sprint(x.OldVersions)
	if !hasHistory(x) {
		f.Advice = "restart the member with " + moreMemory + ". Or delete keys (`cairn top` " +
			"shows the large prefixes), and compact"
		return
	}
	f.Values["cause"] = "history"
	automatic := r.History != nil && r.History.Automatic
	if automatic && !f.Severe { // somebody has chosen to keep this history
		f.Advice = "shorten --auto-compaction-retention, or give the member " + moreMemory
		return
	}
	f.Advice = "compact, or give the member " + moreMemory + ". After a compaction, `cairn undo` " +
		"and watchers that are behind lose the older revisions. "
	if automatic {
		f.Advice += "Shorten --auto-compaction-retention, too"
	} else {
		f.Advice += "With --auto-compaction-retention 1h, the members compact by themselves"
	}
	if r.History != nil {
		f.Commands = compaction(r.History, f.Severe)
	}
}
