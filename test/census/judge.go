package census

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

const (
	// leastSamples is the number of samples that each third of a run needs.
	leastSamples = 4
	// rateSteps is the number of steps between samples over which a rate is taken. So a rate
	// includes work that is rarer than the samples.
	rateSteps = 5
)

// Row is the result for one count.
type Row struct {
	Role   string
	Kind   Kind
	Levels [3]float64 // in each third of the judged time; for a total, the rate per hour
	Peak   float64
	Most   float64 // that the last level may be; for a count with a ceiling, that the peak may be
	Grows  bool
}

// Verdict has a row for each count.
type Verdict []Row

// Judge compares the first third of the samples with the last third. It leaves out those that are
// younger than settled: by then, the retentions must have passed, and the caches must be full.
//
// The level of a count is its lower quartile. Many counts rise and fall, and a busy moment lifts
// most of them. Only what stays lifts their low values. A third must span several such cycles.
func Judge(samples []Sample, settled time.Duration) (Verdict, error) {
	first := slices.IndexFunc(samples, func(s Sample) bool { return s.Age >= settled })
	first = max(first, rateSteps)
	if len(samples)-first < 3*leastSamples || samples[first].Age < settled {
		return nil, fmt.Errorf("the census needs %d samples after the age of %v", 3*leastSamples,
			settled)
	}
	var keys []float64
	for _, s := range samples[first:] {
		keys = append(keys, float64(s.Keys))
	}
	live := levelsOf(keys)
	var verdict Verdict
	counts := samples[first].Counts
	for _, role := range slices.Sorted(maps.Keys(counts)) {
		for _, kind := range slices.Sorted(maps.Keys(counts[role])) {
			values, err := valuesOf(samples, first, role, kind)
			if err != nil {
				return nil, err
			}
			verdict = append(verdict, judgeCount(role, kind, values, max(0, live[2]-live[0])))
		}
	}
	return verdict, nil
}

// valuesOf returns one count of the samples from first on. For a total, it returns the rates.
func valuesOf(samples []Sample, first int, role string, kind Kind) (values []float64, _ error) {
	l, known := limits[kind]
	if !known {
		return nil, fmt.Errorf("the count %q has no limit", kind)
	}
	for i, s := range samples[first:] {
		before := s
		if l.total {
			before = samples[first+i-rateSteps]
		}
		now, then := s.Counts[role][kind], before.Counts[role][kind]
		if len(now) == 0 || len(then) == 0 {
			return nil, fmt.Errorf("%s: %s: not counted at the age of %v", role, kind, s.Age)
		}
		value := mean(now)
		if l.total {
			value = (value - mean(then)) / (s.Age - before.Age).Hours()
		}
		if value < 0 {
			return nil, fmt.Errorf("%s: %s: the total falls at the age of %v", role, kind, s.Age)
		}
		values = append(values, value)
	}
	return values, nil
}

func judgeCount(role string, kind Kind, values []float64, newKeys float64) Row {
	r := Row{Role: role, Kind: kind, Levels: levelsOf(values), Peak: slices.Max(values)}
	switch l := limits[kind]; {
	case l.ignored:
	case l.ceiling > 0:
		r.Most = l.ceiling
		r.Grows = r.Peak > r.Most
	default:
		r.Most = r.Levels[0]*(1+l.share) + l.slack + l.perKey*newKeys
		r.Grows = r.Levels[2] > r.Most
	}
	return r
}

func levelsOf(values []float64) (levels [3]float64) {
	for i := range levels {
		third := slices.Sorted(slices.Values(values[i*len(values)/3 : (i+1)*len(values)/3]))
		levels[i] = third[len(third)/4]
	}
	return levels
}

func mean(values []int64) (sum float64) {
	for _, v := range values {
		sum += float64(v)
	}
	return sum / float64(len(values))
}

func (r Row) name() string {
	if limits[r.Kind].total {
		return fmt.Sprintf("%s: %s per hour", r.Role, r.Kind)
	}
	return fmt.Sprintf("%s: %s", r.Role, r.Kind)
}

// Err names the counts that grow. It is nil if there are none.
func (v Verdict) Err() (err error) {
	for _, r := range v {
		if r.Grows {
			err = errors.Join(err, fmt.Errorf("%s: grows with age: %.0f, peak %.0f, allowed %.0f",
				r.name(), r.Levels, r.Peak, r.Most))
		}
	}
	return err
}

// String returns a table.
func (v Verdict) String() string {
	text := "count\tfirst third\tsecond\tlast\tpeak\tallowed\n"
	for _, r := range v {
		allowed := fmt.Sprintf("%.0f", r.Most)
		if limits[r.Kind].ignored {
			allowed = "any"
		} else if r.Grows {
			allowed += " GROWS"
		}
		text += fmt.Sprintf("%s\t%.0f\t%.0f\t%.0f\t%.0f\t%s\n", r.name(), r.Levels[0], r.Levels[1],
			r.Levels[2], r.Peak, allowed)
	}
	return aligned(text)
}

// String returns a table with the count of each holder.
func (s Sample) String() string {
	text := fmt.Sprintf("age\t%v\nlive keys\t%d\n", s.Age.Round(time.Second), s.Keys)
	for _, role := range slices.Sorted(maps.Keys(s.Counts)) {
		for _, kind := range slices.Sorted(maps.Keys(s.Counts[role])) {
			text += fmt.Sprintf("%s: %s\t%d\n", role, kind, s.Counts[role][kind])
		}
	}
	return aligned(text)
}

func aligned(text string) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	_, _ = w.Write([]byte(text)) // a Builder does not fail
	_ = w.Flush()
	return out.String()
}
