package survey

import (
	"fmt"
	"slices"
	"strings"
)

// ArchiveWitness is what one member tells about the archive.
type ArchiveWitness struct {
	Name    string
	Voter   bool
	Archive *Archive // nil if the member has not responded
}

// StillReads reports whether the member has not yet ended its first look for a promotion.
func (a *Archive) StillReads() bool { return a != nil && a.Waits && !a.HasRival() }

// JudgeStartWithoutArchive returns why a member that cannot read the archive must not serve yet.
//
// Members that wait because of a promotion still vote, so a leader proves nothing. The member needs
// a quorum of voters that do not wait. If the store is down for all, each voter counts as soon as
// its own read has failed, so the outage does not stop production.
func JudgeStartWithoutArchive(all []ArchiveWitness) error {
	var promoted error
	var unknown []string
	voters := 0
	for _, w := range all {
		if w.Voter {
			voters++
		}
		switch a := w.Archive; {
		case a == nil || a.StillReads():
			if w.Voter {
				unknown = append(unknown, w.Name)
			}
		case a.Waits && !isOutlived(a.Promotion.Timeline, all):
			promoted = fmt.Errorf("%s has read there that a standby was promoted in the place "+
				"of this cluster: %s", w.Name, a.PromotionAdvice())
		}
	}
	if promoted != nil || 2*len(unknown) < voters {
		return promoted
	}
	return fmt.Errorf("%s cannot tell yet whether a standby was promoted: check that these "+
		"members run, or repair the access to the archive", strings.Join(unknown, ", "))
}

// isOutlived reports whether a member knows that the cluster has run on after a promotion.
func isOutlived(timeline string, all []ArchiveWitness) bool {
	return slices.ContainsFunc(all, func(w ArchiveWitness) bool {
		a := w.Archive
		return a != nil && a.Promotion != nil && a.Promotion.Outlived &&
			a.Promotion.Timeline == timeline
	})
}
