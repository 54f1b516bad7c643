package history

import "slices"

// Fate says whether a backup may be deleted when it is old.
type Fate int

// The values of Fate.
const (
	// Needed is the newest backup, one that cannot be read, or one that shows a break.
	Needed Fate = iota
	// Last is a backup whose data no newer one continues.
	Last
	// Continued is a backup from whose data a newer one has grown. Only it may be deleted.
	Continued
)

// Fates judges backups by their lines. The line of one that cannot be read is empty. After a loss
// of all disks, the new backups are those of an empty cluster.
func Fates(oldestFirst []Line) []Fate {
	fates := make([]Fate, len(oldestFirst))
	var newer []Line
	next := -1 // the backup of the last line in newer
	for i, line := range slices.Backward(oldestFirst) {
		if len(line) == 0 {
			continue
		}
		restored := slices.ContainsFunc(newer,
			func(l Line) bool { return l[1:].Continues(line[0]) })
		switch {
		case next < 0:
		case restored, oldestFirst[next].Continues(line[0]):
			fates[i] = Continued
		case line[0].History == 0, line[0].History == oldestFirst[next][0].History:
			// Only the index shows this break, and a new cluster, or one on older disks, soon gets
			// beyond it. So the next backup decides, and has to stay.
			if fates[i] = Last; fates[next] == Continued {
				fates[next] = Needed
			}
		case slices.ContainsFunc(newer, func(l Line) bool { return l.Continues(line[0]) }):
			fates[i] = Continued
		default:
			fates[i] = Last
		}
		newer, next = append(newer, line), i
	}
	return fates
}
