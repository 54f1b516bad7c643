package jobrecord

import (
	"errors"
	"slices"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

// searchYears is enough for a 29th of February on a certain day of the week.
const searchYears = 50

// crontab has the five fields of a line. The library matches them with wall times.
type crontab struct {
	text   string
	fields *cron.SpecSchedule
	// byRealTime is cron's rule for a line whose minute or hour begins with a star: it runs again
	// in an hour that repeats, and does not make up for one that is left out. Other lines run once.
	byRealTime bool
}

// parseCrontab also returns the zone of a text that begins with CRON_TZ=, and else nil.
func parseCrontab(text string) (*crontab, *time.Location, error) {
	const likeVixieCron = cron.DowOrDom | cron.StepWildcard | cron.LenientSteps
	parsed, err := cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow |
		cron.Descriptor | likeVixieCron).WithMaxSearchYears(searchYears).Parse(text)
	if err != nil {
		return nil, nil, err
	}
	fields, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, nil, errors.New("it names no times of the clock")
	}
	parts, zone := strings.Fields(text), fields.Location
	if strings.Contains(parts[0], "=") {
		parts = parts[1:]
	} else {
		zone = nil
	}
	fields.Location = time.UTC
	if fields.Next(time.Unix(0, 0).UTC()).IsZero() {
		return nil, nil, errors.New("no day has that date")
	}
	isWildcard := func(field string) bool { return field[0] == '*' || field == "@hourly" }
	return &crontab{strings.Join(parts, " "), fields,
		slices.ContainsFunc(parts[:min(len(parts), 2)], isWildcard)}, zone, nil
}

// next returns the first time after t at which cron starts the job.
func (c *crontab) next(t time.Time, zone *time.Location) time.Time {
	if c.byRealTime {
		return c.nextByRealTime(t, zone)
	}
	for wall := wallOf(t, zone); ; {
		wall = c.fields.Next(wall)
		if next := instantOf(wall, zone); next.After(t) {
			return next
		}
	}
}

// nextByRealTime searches from one change of the clocks to the next.
func (c *crontab) nextByRealTime(after time.Time, zone *time.Location) time.Time {
	for in := after.In(zone); ; {
		next := c.fields.Next(after.UTC().Add(offsetOf(in))).Add(-offsetOf(in))
		_, ends := in.ZoneBounds()
		if !ends.After(in) || next.Before(ends) {
			return next
		}
		in, after = ends, ends.Add(-time.Second)
	}
}

// periodAt reaches from the last scheduled time up to t, to the next one.
func (c *crontab) periodAt(t time.Time, zone *time.Location) Span {
	to := c.next(t, zone)
	back := time.Minute
	for !c.next(t.Add(-back), zone).Before(to) {
		back *= 2
	}
	from := c.next(t.Add(-back), zone)
	for next := from; next.Before(to); next = c.next(next, zone) {
		from = next
	}
	return Span{from, to}
}
