package doctor

import (
	"fmt"

	"github.com/cairn-kv/cairn/internal/survey"
)

func (j *judge) disks() {
	for _, r := range j.reports {
		low, full := r.DiskFree < min(diskLimit, r.DiskSize/4), r.DiskFull
		if !low && !full {
			continue
		}
		j.hindered[r.Member] = full
		free := fmt.Sprint(r.DiskFree >> 20)
		f := Finding{
			Code:   "disk-full",
			Member: r.Member,
			Severe: full,
			What:   fmt.Sprintf("its disk has %s MiB left", free),
			Advice: "free some space on this disk, or enlarge it: " +
				"the member rejects writes while the disk is nearly full",
			Values: values{"mebibytes": free, "dir": r.DiskDir},
		}
		if r.DiskDir != "" {
			f.What += " (" + r.DiskDir + ")"
		}
		j.add(f)
	}
}

func (j *judge) failures() {
	for _, r := range j.reports {
		if r.Failure == "" || j.hindered[r.Member] {
			continue
		}
		j.hindered[r.Member] = true
		j.add(Finding{
			Code:   "cannot-write",
			Severe: true,
			Member: r.Member,
			What:   "cannot write: " + r.Failure,
			Advice: "remove the cause and restart it",
			Values: values{"error": r.Failure},
		})
	}
}

func (j *judge) syncs() {
	for _, r := range j.reports {
		if !j.hindered[r.Member] {
			j.sync(r)
		}
	}
}

func (j *judge) sync(r *survey.Report) {
	sync := values{
		"count":        fmt.Sprint(r.Sync.Count),
		"milliseconds": fmt.Sprintf("%.0f", r.Sync.P99*1000),
		"longest":      fmt.Sprintf("%.0f", r.Sync.Longest*1000),
	}
	switch {
	case r.DiskHangs():
		j.hindered[r.Member] = true
		seconds := fmt.Sprint(max(1, int(r.Sync.Waiting)))
		j.add(Finding{
			Member: r.Member,
			Code:   "disk-hangs",
			Severe: true,
			What:   fmt.Sprintf("its disk does not answer: a write has waited for %s s", seconds),
			Advice: "check the volume, a frozen file system, and the log of the kernel. " +
				"The member goes on by itself when the disk answers",
			Values: values{"seconds": seconds},
		})
	case r.Sync.P99 > syncLimit:
		j.slow[r.Member] = true
		j.add(Finding{
			Member: r.Member,
			Code:   "slow-disk",
			Severe: true,
			What: fmt.Sprintf("its disk is slow: of %s syncs in the last minute, 1 %% took more than "+
				"%s ms, and the longest %s ms", sync["count"], sync["milliseconds"], sync["longest"]),
			Advice: "take other load off this disk. Or stop the member, move its log (member/wal) " +
				"to a faster disk, and start it with that directory as --wal-dir. With the " +
				"package, that is wal-dir in cairn.yaml; the user cairn must own the directory, " +
				"and the unit needs it in ReadWritePaths (docs/guide/production.md)",
			Values: sync,
		})
	case r.Slow():
		j.add(Finding{
			Member: r.Member,
			Code:   "slower-disk",
			What:   "its disk was slower than the disks of a quorum in all recent writes",
			Advice: "take other load off this disk: the clients of this member wait longer",
		})
	case r.Sync.P99 > syncUneasy:
		j.add(Finding{
			Member: r.Member,
			Code:   "uneasy-disk",
			What: fmt.Sprintf("its disk is not fast: 1 %% of the syncs took more than %s ms",
				sync["milliseconds"]),
			Advice: "a disk for the log should sync in less than 10 ms",
			Values: sync,
		})
	}
}
