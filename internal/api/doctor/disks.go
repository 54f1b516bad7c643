package doctor

import "fmt"

func (j *judge) disks() {
	for _, r := range j.reports {
		low, full := r.DiskFree < min(diskLimit, r.DiskSize/4), r.DiskFull
		if r.DiskSize == 0 && r.DiskFree > 0 { // an older release, for which 0 means not known
			low, full = r.DiskFree < diskLimit, r.DiskFree < diskLimit/4
		}
		if !low && !full {
			continue
		}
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
