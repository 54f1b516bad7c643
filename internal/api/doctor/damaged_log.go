package doctor

// damagedLogs finds the members that work, but would not start again.
func (j *judge) damagedLogs() {
	for _, r := range j.reports {
		if !r.LogDamaged {
			continue
		}
		j.add(Finding{
			Code:   "log-damaged",
			Severe: true,
			Member: r.Member,
			What:   "a part of its log is damaged, so it would not start again",
			Advice: "do not stop it. With a quorum, it replaces that part within a minute, so " +
				"start the members that are down. Check its disk (docs/guide/damaged-data.md)",
		})
	}
}
