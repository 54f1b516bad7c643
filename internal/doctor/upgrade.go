package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// FinishUpgrade is the command that raises the version of a cluster.
const FinishUpgrade = "cairn ctl upgrade finish"

// OpenUpgrade returns the version of the cluster, and the highest one that all members support,
// such as 3.6 and 3.7. open is true if the first one waits for FinishUpgrade. Both are empty if a
// member has not answered, or runs etcd.
func OpenUpgrade(visits []Visit) (now, supported string, open bool) {
	answered := map[string]bool{}
	var agreed, own []string
	for _, v := range visits {
		if v.Report == nil || v.Report.Server == Etcd {
			return "", "", false
		}
		answered[v.Report.Member] = true
		agreed = append(agreed, v.Report.ClusterVersion)
		own = append(own, wire.MinorVersion(v.Report.Version))
	}
	if len(visits) == 0 || slices.ContainsFunc(visits[0].Report.Members,
		func(m Member) bool { return !answered[m.ID] }) {
		return "", "", false
	}
	now = slices.MinFunc(agreed, wire.CompareVersions)
	supported = slices.MinFunc(own, wire.CompareVersions)
	if now == "3.4.0" { // the leader is about to raise it
		now = wire.OldestMember
	}
	open = wire.CompareVersions(now, wire.OldestMember) >= 0 &&
		wire.CompareVersions(now, supported) < 0 && visits[0].Report.Downgrade == ""
	return strings.TrimSuffix(now, ".0"), strings.TrimSuffix(supported, ".0"), open
}

func (j *judge) upgrade() {
	if now, supported, open := OpenUpgrade(j.visits); open {
		j.add(Finding{
			Code: "upgrade-open",
			What: fmt.Sprintf("all members support version %s, and the cluster stays at %s, so "+
				"that members of that version can join again", supported, now),
			Advice:   "when you do not want to go back any more, run `" + FinishUpgrade + "`",
			Values:   values{"version": now, "supported": supported},
			Commands: []string{FinishUpgrade},
		})
	}
}
