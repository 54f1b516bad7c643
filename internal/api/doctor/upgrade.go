package doctor

import (
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// FinishUpgrade is the command that raises the version of a cluster.
var FinishUpgrade = words.Cairn("ctl", "upgrade", "finish")

// OpenUpgrade returns the version of the cluster, and the highest one that all members support,
// such as 3.6 and 3.7. open is true if the first one waits for FinishUpgrade. Both are empty if a
// member has not answered, or runs etcd.
func OpenUpgrade(visits []survey.Visit) (now, supported string, open bool) {
	answered := map[string]bool{}
	var agreed, own []int
	for _, v := range visits {
		if v.Report == nil || v.Report.Server == survey.Etcd {
			return "", "", false
		}
		answered[v.Report.Member] = true
		agreed = append(agreed, minor(v.Report.ClusterVersion))
		own = append(own, minor(v.Report.Version))
	}
	if len(visits) == 0 || slices.ContainsFunc(visits[0].Report.Members,
		func(m survey.Member) bool { return !answered[m.ID] }) {
		return "", "", false
	}
	has, can := slices.Min(agreed), slices.Min(own)
	if has == 4 { // the leader is about to raise it: an etcd 3.4 cannot join
		has++
	}
	open = has > 0 && has < can && visits[0].Report.Downgrade == ""
	return fmt.Sprintf("3.%d", has), fmt.Sprintf("3.%d", can), open
}

// minor returns 6 for the version 3.6.1, and 0 for a cluster that has no version yet.
func minor(version string) (n int) {
	_, _ = fmt.Sscanf(version, "3.%d", &n)
	return n
}

// OpenRollback reports whether the previous release can still come back, because the cluster uses
// a lower protocol level than its members have. It is false while one of them is older.
func OpenRollback(visits []survey.Visit) bool {
	open := false
	for _, v := range visits {
		switch r := v.Report; {
		case r == nil:
		case r.ClusterProtocol == 0 || r.ClusterProtocol == r.Protocol:
			return false
		case r.ClusterVersion != "": // else the cluster is just being founded
			open = true
		}
	}
	return open
}

// Unfinished says what OpenRollback means for the operator.
const Unfinished = "the upgrade is not finished: the previous release can come back, and the " +
	"features that need a newer format are off"

func (j *judge) upgrade() {
	if now, supported, open := OpenUpgrade(j.visits); open {
		j.add(Finding{
			Code: "upgrade-open",
			What: fmt.Sprintf("all members support version %s, and the cluster stays at %s, so "+
				"that members of that version can join again", supported, now),
			Advice: "when you do not want to go back any more, run `" +
				FinishUpgrade.String() + "`",
			Values:   values{"version": now, "supported": supported},
			Commands: []words.Command{FinishUpgrade},
		})
	} else if now != "" && OpenRollback(j.visits) {
		j.add(Finding{
			Code: "upgrade-unfinished",
			What: Unfinished,
			Advice: "when you do not want to go back any more, run `" +
				FinishUpgrade.String() + "`",
			Commands: []words.Command{FinishUpgrade},
		})
	}
}
