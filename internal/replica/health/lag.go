package health

import (
	"cmp"
	"slices"
	"time"
)

// A log is steadily slow after slowSamples writes in a row that were each late by slowWrite.
const (
	slowWrite   = 80 * time.Millisecond
	slowSamples = 3
)

// race compares this member with the others on the way to one index. A member is late only from
// the moment at which the others have arrived. If all are slow, no other member would be better.
type race struct {
	index uint64
	began time.Duration
	lost  time.Duration // when the others arrived; 0 until then
}

// pace is how long the others have needed, or have needed so far.
func (r race) pace(now time.Duration) time.Duration { return cmp.Or(r.lost, now) - r.began }

// late reports whether this member has been behind for the time least, and for twice the pace. A
// member that is as quick as the others can be that late, because it finishes other work first.
func (r race) late(now, least, pace time.Duration) bool {
	return r.lost != 0 && now-r.lost >= max(least, 2*pace)
}

// logLag compares the durable index with that of the quorum.
type logLag struct {
	writes     []race        // under way, the oldest first; raft's window bounds them
	ended      time.Duration // when the last write ended
	took       time.Duration // how long it took
	hangsSince time.Duration // 0 unless the oldest write is late
	slow       slowness
}

// oldest returns the oldest write, without its wait for the write before it.
func (l *logLag) oldest() race {
	if len(l.writes) == 0 {
		return race{}
	}
	w := l.writes[0]
	if w.lost != 0 && w.lost < l.ended {
		w.began, w.lost = l.ended-w.pace(0), l.ended
	}
	return w
}

// observe returns the pace of the quorum's logs.
func (l *logLag) observe(now time.Duration, f *Facts, cfg *Config) (pace time.Duration) {
	for i := range l.writes {
		w := &l.writes[i]
		if w.lost == 0 && w.index <= f.Commit {
			w.lost = now
		}
		pace = max(pace, w.pace(now))
	}
	w, usual := l.oldest(), pace
	if !f.Leads {
		usual = max(pace, l.took) // a follower that is always this slow still serves its clients
	}
	if l.hangsSince == 0 && w.late(now, cfg.patience(), usual) {
		l.hangsSince = now
	}
	// A throttled disk is quick for a moment after each pause. That does not count.
	if l.slow.quick && cmp.Or(w.lost, now)-l.slow.until >= slowWrite {
		l.slow = slowness{}
	}
	return pace
}

func (l *logLag) end(now time.Duration) {
	if now != l.ended { // one sync ends many writes, and only the first of them measures it
		l.slow.count(now, l.oldest())
		l.ended, l.took = now, now-l.writes[0].began
	}
	l.writes, l.hangsSince = slices.Delete(l.writes, 0, 1), 0
}

// slowness counts the writes that were late one after the other.
type slowness struct {
	writes int
	since  time.Duration // when the first one became late
	until  time.Duration // when the last one ended
	quick  bool          // a write was in time since then
}

func (s *slowness) count(now time.Duration, w race) {
	if s.quick = !w.late(now, slowWrite, w.pace(now)); !s.quick {
		s.writes, s.since, s.until = s.writes+1, cmp.Or(s.since, w.lost), now
	}
}

func (s *slowness) steady(cfg *Config) bool {
	return s.writes >= slowSamples && s.until-s.since >= cfg.patience()
}

// applyLag compares the applied index with that of the other voters. It follows one committed
// entry of each tick. With only one race at a time, a database that applies a few entries between
// two stalls would give all waiting entries their whole time again.
//
// A member that is late has only one race. That bounds the list, and it keeps the verdict steady:
// the member is well again when it has reached a new commit index in time.
type applyLag struct {
	races        []applyRace   // the entries that wait, the oldest first
	late         bool          // from a late race until one that ends in time
	backlogSince time.Duration // the last moment without Facts.Backlog
	behind       bool
}

type applyRace struct {
	race
	// slowest is the longest pace of this entry and of those that it has waited behind. A small
	// entry behind a large one is no later than the large one.
	slowest time.Duration
}

// observe takes the pace of the logs, too: a member applies only what its own log has stored.
func (a *applyLag) observe(now time.Duration, f *Facts, cfg *Config, logPace time.Duration) {
	least := behindAfter * cfg.ElectionTimeout
	// An etcd reports nothing, and all members may hang alike. Then calls time out, at least.
	late := func(r applyRace) bool {
		return r.late(now, least, max(r.slowest, logPace)) || now-r.began > cfg.RequestTimeout
	}
	applied := 0
	for ; applied < len(a.races) && a.races[applied].index <= f.Applied; applied++ {
		a.late = late(a.races[applied])
	}
	a.races = slices.Delete(a.races, 0, applied)
	a.follow(now, f, cfg.Tick)
	if a.late = len(a.races) > 0 && (a.late || late(a.races[0])); a.late {
		a.races = a.races[:1]
	}
	if !f.Backlog || f.Leads {
		a.backlogSince = now
	}
	a.behind = a.late || now-a.backlogSince > least
}

// follow starts a race for the commit index, and notes which races another voter has finished.
func (a *applyLag) follow(now time.Duration, f *Facts, tick time.Duration) {
	followed, next := f.Applied, now
	if n := len(a.races); n > 0 {
		followed, next = a.races[n-1].index, a.races[n-1].began+tick
	}
	if f.Commit > followed && now >= next {
		a.races = append(a.races, applyRace{race: race{index: f.Commit, began: now}})
	}
	var others uint64
	for _, o := range f.Reports {
		others = max(others, o.Applied)
	}
	var slowest time.Duration
	for i := range a.races {
		r := &a.races[i]
		if r.lost == 0 && r.index <= others {
			r.lost = now
		}
		slowest = max(slowest, r.pace(now))
		r.slowest = max(r.slowest, slowest)
	}
}

// overtaken reports whether this member is behind, and another one is not.
func (a *applyLag) overtaken() bool { return a.late && a.races[0].lost != 0 }
