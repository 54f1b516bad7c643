package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/survey"
)

// DescribeUndoReach says how far back undo reaches. It returns "" if no member tells that.
func DescribeUndoReach(visits []survey.Visit) string {
	var reports []*survey.Report
	for _, v := range visits {
		if v.Report != nil && v.Report.Undo.Revision > 0 {
			reports = append(reports, v.Report)
		}
	}
	otherCluster := func(r *survey.Report) bool { return r.Cluster != reports[0].Cluster }
	if len(reports) == 0 || slices.ContainsFunc(reports, otherCluster) {
		return ""
	}
	oldest := slices.MinFunc(reports, func(a, b *survey.Report) int {
		return cmp.Compare(a.Undo.Revision, b.Undo.Revision)
	}).Undo
	var names []string
	for _, r := range reports {
		if r.Undo.Revision == oldest.Revision {
			names, oldest.Time = append(names, r.Name), cmp.Or(oldest.Time, r.Undo.Time)
		}
	}
	where, when := "", ""
	if len(names) < len(reports) {
		where = ", with the history of " + strings.Join(names, " or ")
	}
	if oldest.Revision == 1 {
		return "Undo reaches back to the first write" + where + "."
	}
	if !oldest.Time.IsZero() {
		when = oldest.Time.UTC().Format(" (" + time.DateTime + " UTC)")
	}
	return fmt.Sprintf("Undo reaches back to rev:%d%s%s. "+
		"Older moments need a backup or an archive.", oldest.Revision, when, where)
}
