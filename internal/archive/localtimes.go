package archive

import (
	"slices"
	"sort"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A year can have a period for each second. So the memory has only the periods of the last day, and
// an outline of those in each file.

// outlineOf keeps the first two periods of a file, the last one, and the two around the widest gap.
// That gap may be the jump that corrects a clock.
func outlineOf(all []period) (outline []period, wentBack bool) {
	widest := 1
	for i := 1; i < len(all); i++ {
		if all[i].By-all[i-1].By > all[widest].By-all[widest-1].By {
			widest = i
		}
		step := max(all[i-1].By, all[i].After) - all[i].By
		wentBack = wentBack || step > noteEvery.Milliseconds()
	}
	for i, p := range all {
		if i < 2 || i == widest-1 || i == widest || i == len(all)-1 {
			outline = append(outline, p)
		}
	}
	return outline, wentBack
}

// timeIn returns the time of a revision, or 0.
func timeIn(periods []period, revision int64) int64 {
	i := sort.Search(len(periods), func(i int) bool { return periods[i].Last >= revision })
	if i == len(periods) || periods[i].First > revision || !periods[i].narrow() {
		return 0
	}
	return periods[i].By
}

// fileWithPeriod returns the file that has the period of a revision, or nil. That is the file in
// which the period ends. The caller holds the mutex.
func (l *Local) fileWithPeriod(revision int64) *localFile {
	at := wire.Rev{Main: revision}
	i := sort.Search(len(l.files), func(i int) bool { return l.files[i].Next.Compare(at) > 0 })
	for _, f := range l.files[i:] {
		if l.proven && len(f.Times) > 0 && f.Times[len(f.Times)-1].Last >= revision {
			return f
		}
	}
	return nil
}

// filePeriods are all periods of one file.
type filePeriods struct {
	file *localFile
	all  []period
}

// periodsOf remembers its last result, because a page of changes asks for each of them.
func (l *Local) periodsOf(f *localFile) ([]period, error) {
	if last := l.lastPeriods.Load(); last != nil && last.file == f {
		return last.all, nil
	}
	header, err := l.headerOf(f)
	if err != nil {
		return nil, err
	}
	l.lastPeriods.Store(&filePeriods{f, header.Times})
	return header.Times, nil
}

// savedTimeOf is TimeOf for a revision that the memory has no time for.
func (l *Local) savedTimeOf(revision int64) int64 {
	oldest := l.oldestSaved.Load()
	if oldest == 0 || revision >= l.unsaved.Load() {
		return 0
	}
	l.reading.RLock()
	defer l.reading.RUnlock()
	l.mu.Lock()
	f := l.fileWithPeriod(revision)
	l.mu.Unlock()
	if f == nil || revision < f.Times[0].First {
		return 0
	}
	all, _ := l.periodsOf(f) // the file may have expired just now, and the time is then unknown
	return timeIn(all, revision)
}

// timesAround returns all times, of which those far from one time are only outlines.
func (l *Local) timesAround(at time.Time) (*times, error) {
	l.reading.RLock()
	defer l.reading.RUnlock()
	l.mu.Lock()
	var files []*localFile
	if l.proven {
		files = slices.Clone(l.files)
	}
	l.mu.Unlock()
	t := l.times.clone()
	t.afterOmitted = map[int64]bool{}
	var older []period
	for _, f := range files {
		if len(f.Times) == 0 || (len(t.list) > 0 && f.Times[0].Last >= t.list[0].First) {
			continue
		}
		periods := f.Times
		begin, end := time.UnixMilli(periods[0].After), time.UnixMilli(periods[len(periods)-1].By)
		near := at.After(begin.Add(-idleEvery)) && at.Before(end.Add(idleEvery))
		if near || f.StepsBack {
			var err error
			if periods, err = l.periodsOf(f); err != nil {
				return nil, err
			}
		}
		for i, p := range periods {
			if len(t.list) > 0 && p.Last >= t.list[0].First {
				break
			}
			if !near && !f.StepsBack && i > 0 && p.First > periods[i-1].Last+1 {
				t.afterOmitted[p.Last] = true
			}
			older = append(older, p)
		}
	}
	t.list = slices.Concat(joinPeriods(older), t.list)
	return t, nil
}
