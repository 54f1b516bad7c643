package archive

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// At names a state. At most one field is set. The zero value is the latest state.
type At struct {
	Time     time.Time // the last moment at or before it
	Revision int64     // the last entry before the next revision
	Entry    uint64
}

// ParseAt reads "latest", "rev:N", "entry:N", a duration before now, or a time. A time without a
// zone is in UTC, and one without a date is today.
func ParseAt(text string, now time.Time) (At, error) {
	kind, number, _ := strings.Cut(text, ":")
	n, err := strconv.ParseInt(strings.ReplaceAll(number, ",", ""), 10, 64)
	switch {
	case text == "latest":
		return At{}, nil
	case kind == "rev" && err == nil && n > 0:
		return At{Revision: n}, nil
	case kind == "entry" && err == nil && n > 0:
		return At{Entry: uint64(n)}, nil
	}
	t, ok := parseTime(text, now)
	if !ok || t.Unix() <= 0 {
		return At{}, fmt.Errorf("%q names no moment: say latest, rev:N, entry:N, 10m (ago), or a "+
			"time such as %q (UTC)", text, now.UTC().Format(time.DateTime))
	}
	if t.After(now) {
		return At{}, fmt.Errorf("%q is in the future: it is now %s UTC", text,
			now.UTC().Format(time.DateTime))
	}
	return At{Time: t}, nil
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d), true
	}
	if days, rest, ok := strings.Cut(text, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 16)
		d, restErr := time.ParseDuration(cmp.Or(rest, "0"))
		return now.UTC().AddDate(0, 0, -int(n)).Add(-d), err == nil && restErr == nil && d >= 0
	}
	if t, err := time.Parse(stampLayout, text); err == nil {
		return t, true
	}
	text = strings.Replace(strings.TrimSuffix(text, " UTC"), "T", " ", 1)
	for _, date := range []string{"", now.UTC().Format("2006-01-02 ")} {
		for _, clock := range []string{"15:04:05", "15:04"} {
			for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700",
				" Z07"} {
				if t, err := time.Parse("2006-01-02 "+clock+zone, date+text); err == nil {
					return t, true
				}
			}
		}
	}
	return time.Time{}, false
}

func (at At) String() string {
	switch {
	case at.Revision > 0:
		return fmt.Sprint("rev:", at.Revision)
	case at.Entry > 0:
		return fmt.Sprint("entry:", at.Entry)
	case !at.Time.IsZero():
		return at.Time.UTC().Format(timeLayout)
	}
	return "latest"
}

// compare is negative if at comes before the moment, and positive if it comes after it.
func (at At) compare(m Moment) int {
	switch {
	case at.Revision > 0:
		return cmp.Compare(at.Revision, m.Revision)
	case at.Entry > 0:
		return cmp.Compare(at.Entry, m.Index)
	case !at.Time.IsZero():
		return at.Time.Compare(m.Time)
	}
	return 1
}

// room returns how many entries can follow a moment without passing the revision or the entry. One
// entry makes at most one revision.
func (at At) room(m Moment) uint64 {
	switch {
	case at.Revision > 0:
		return uint64(max(at.Revision-m.Revision, 0))
	case at.Entry > 0:
		return at.Entry - min(at.Entry, m.Index)
	}
	return math.MaxUint64
}
