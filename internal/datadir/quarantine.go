package datadir

import "github.com/cairn-kv/cairn/internal/state/cluster"

// This file exists while the data of the member are known to be wrong (docs/format/datadir.md).
const quarantineFile = "quarantine"

var quarantineForm = summed{"quarantine 1", "\n"}

type storedQuarantine struct {
	Member cluster.ID `json:"member"`
}

// Quarantined returns what SetQuarantined has stored for a member. It is true with each error,
// because a damaged file does not show that the data are right.
func (d Dir) Quarantined(member cluster.ID) (bool, error) {
	var stored storedQuarantine
	err := quarantineForm.readMember(d, quarantineFile, &stored)
	return err != nil || stored.Member == member, err
}

// SetQuarantined stores whether the data of the member are wrong.
func (d Dir) SetQuarantined(member cluster.ID, bad bool) error {
	if !bad {
		return d.removeMemberFile(quarantineFile)
	}
	return quarantineForm.writeMember(d, quarantineFile, storedQuarantine{member})
}
