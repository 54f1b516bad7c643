package jobrecord

import "time"

// A wall time is what the clocks of a zone show, written as a time in UTC. It has no gaps and no
// repeated hours, so days and crontab lines are counted in it.

func offsetOf(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

func wallOf(t time.Time, zone *time.Location) time.Time { return t.UTC().Add(offsetOf(t.In(zone))) }

// instantOf returns when the clocks of a zone first show a wall time, or jump over it.
func instantOf(wall time.Time, zone *time.Location) time.Time {
	t := time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), 0, 0, zone)
	began, ends := t.ZoneBounds()
	switch shown := wallOf(t, zone); {
	case shown.After(wall):
		return began.UTC()
	case shown.Before(wall):
		return ends.UTC()
	}
	if first := wall.Add(-offsetOf(began.Add(-time.Second))); first.Before(began) {
		return first
	}
	return t.UTC()
}
