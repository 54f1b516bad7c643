package datadir

const forcedFile = "forced" // docs/format/progress.md

// Forced reports whether the last start had --force-new-cluster, or may have had it.
func (d Dir) Forced() bool {
	_, found, err := d.findMemberFile(forcedFile)
	return found || err != nil
}

// SetForced stores whether this start has --force-new-cluster.
func (d Dir) SetForced(forced bool) error {
	if !forced {
		return d.removeMemberFile(forcedFile)
	}
	path, found, err := d.findMemberFile(forcedFile)
	if found || err != nil {
		return err
	}
	return d.putFile(path, "cairn forced 1\n")
}
