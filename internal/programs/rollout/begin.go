package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// rosterTimeout limits the wait for the records before the first start.
	rosterTimeout = 10 * time.Second
	// maxDeaths with the same settings make them a failure. One may be a power cut.
	maxDeaths = 2
	// After maxCrashes in a row, the last good settings count as failed, and the newest get a try.
	maxCrashes = 3
)

// beginning is what an instance needs only until its first start.
type beginning struct {
	begunAt   time.Time
	others    *roster.Roster // the first roster, in which no earlier process here is alive
	recalling bool
	recalled  []*Settings // the first ones are the last good ones
	inherited bool
	died      bool // the last process has vanished with the newest settings
}

func (e Recalled) happen(in *Instance) { in.recalled = e.Settings }

// begin decides on the first start.
func (in *Instance) begin() {
	if in.begunAt.IsZero() {
		in.begunAt = in.now
	}
	in.inherit()
	switch {
	case in.program.state != absent || in.stopAsked:
	case !in.cfg.Follows:
		in.start(in.newest)
	case in.newest == nil: // the cluster is down
		in.fallbacks = in.cfg.Copy
		in.excused = in.cfg.Service
		in.start(in.fallbacks.Known[0])
	case in.newest.LacksKeys() && len(in.cfg.Copy.Known) > 0:
		// The records and the history come from the cluster that has lost the keys.
		in.fallbacks = in.cfg.Copy
		in.beginWith(false)
	case in.others != nil:
		in.beginBesideOthers()
	case !in.cfg.Service || in.store.readDenied != nil:
		// Nobody would give it a turn, so it tries the newest settings now.
		in.fallbacks = in.cfg.Copy
		in.beginWith(true)
	case in.reached(in.begunAt.Add(rosterTimeout)):
		in.fallbacks = in.cfg.Copy
		in.beginWith(false)
	}
}

// inherit takes over the crashes at this address, and what the last process there has learned about
// the newest settings.
func (in *Instance) inherit() {
	r := in.store.roster
	if in.inherited || r == nil || (in.cfg.Follows && in.newest == nil) {
		return
	}
	in.inherited, in.others = true, r

	var last roster.Entry
	if found := r.Find(in.store.address); found != nil {
		last = *found
		last.Alive = false // its lease may have time left
		entries := slices.Clone(r.Entries)
		entries[slices.Index(entries, found)] = &last
		in.others = roster.New(r.Revision, entries)
	}
	if last.Address != "" && last.State != roster.Stopping && last.Cause != roster.CauseStopped {
		in.crashes = last.Crashes + 1
	}
	if !in.cfg.Follows {
		if last.Cause == roster.CauseEnded+roster.CleanExit { // as after "nginx -s quit"
			in.crashes = 0
		}
		return
	}
	if last.Wants.Same(in.newest.Stamp) {
		in.deaths = last.Deaths
	}
	death := last.Death()
	if death != nil && death.Concerns(in.newest.Stamp) {
		in.deaths++
		in.died = true
	}

	halt := in.others.Halt(in.newest.Stamp)
	switch {
	case in.failure != nil, sameEffect(in.program.settings, in.newest): // it knows better
	case last.Failure != nil && last.Failure.Kind != roster.Refused &&
		last.Failure.Concerns(in.newest.Stamp):
		in.failure = last.Failure
	case in.died && in.deaths >= maxDeaths:
		death.Kind, death.Cause = roster.Failed, "the instance has vanished twice"
		in.failure = death
	case halt != nil && halt.Instance == in.store.address && last.Address == "":
		in.failure = halt // its record has expired, and the copies count only without one
	}
}

func (in *Instance) beginBesideOthers() {
	if !in.recalling {
		in.recalling = true
		in.do(Recall{Stamps: earlierSettings(in.others, in.newest.Stamp), Newest: in.newest})
	}
	if in.recalled == nil {
		return
	}

	for _, s := range in.recalled {
		in.fallbacks.add(s)
	}
	if good := in.recalled[0]; good != nil && good.Refusal == nil {
		in.fallbacks.Good = good
	}
	if len(in.fallbacks.Known) == 0 { // the history is compacted, or all records have expired
		in.fallbacks = in.cfg.Copy
	}
	proven := in.failure == nil && rolledOut(in.others, in.newest.Stamp)
	in.beginWith(proven || in.crashesForLong())
}

// crashesForLong reports whether no process lives long enough to get its turn. It takes twice as
// many crashes to try settings that have failed elsewhere.
func (in *Instance) crashesForLong() bool {
	limit := maxCrashes
	if in.failure != nil || in.others.Halt(in.newest.Stamp) != nil {
		limit *= 2
	}
	return in.crashes > 0 && in.crashes%limit == 0
}

// beginWith starts the first program. trusted says that the newest settings come first.
func (in *Instance) beginWith(trusted bool) {
	in.fallbacks.rename(in.newest)
	first := in.newest
	earlier := slices.IndexFunc(in.fallbacks.Known, func(s *Settings) bool { return s != first })
	switch {
	case earlier < 0 && in.newest.Refusal != nil:
		in.exited = true
		in.do(Exit{Refusal: in.newest.Refusal})
		return
	case earlier < 0, in.newest == in.fallbacks.Good, trusted && in.newest.Refusal == nil:
	default:
		first = cmp.Or(in.fallbacks.Good, in.fallbacks.Known[earlier])
		in.say("the newest settings are not proven, so the program starts with the last good "+
			"ones, of revision %d", first.Stamp.Revision)
	}

	in.founder = len(in.fallbacks.Known) == 0 && !anyGood(in.others, in.newest.Stamp)
	in.fallbacks.add(first)
	in.excused = in.cfg.Service // a new machine or new code may fail with any settings
	if in.died && first != in.newest {
		in.turn, in.excused = roster.Returning, false // the others have waited for this instance
	}
	in.start(first)
	in.noteRefusal()
}

// rolledOut reports whether the instances that share keys with some settings all serve with them.
// One that was stopped with them counts, too: a deploy often follows a change. One with an override
// proves nothing: its program may not see the change.
func rolledOut(r *roster.Roster, s *roster.Stamp) bool {
	halt := r.Halt(s)
	if halt != nil && halt.Kind != roster.Gone {
		return false
	}
	anyServed := false
	for _, l := range s.Layers {
		served := slices.ContainsFunc(r.Entries, func(e *roster.Entry) bool {
			proven := e.Serves() || (e.State == roster.Ended && e.Probation)
			return proven && e.Runs.ID(l.Prefix) == l.ID && !overrides(e.Runs, s)
		})
		anyServed = anyServed || served
		for _, e := range r.Entries {
			id := e.Runs.ID(l.Prefix)
			behind := e.Live() && e.State == roster.Healthy && e.Wants != nil && id != l.ID
			if id != "" && (behind || !served) {
				return false
			}
		}
	}
	return anyServed
}

// earlierSettings returns the last good settings, or nil, and then other ones that still serve. An
// instance with other prefixes knows only the shared ones. For the rest, the newest keys stand.
func earlierSettings(r *roster.Roster, newest *roster.Stamp) []*roster.Stamp {
	var good, serving *roster.Stamp
	for _, e := range r.Entries {
		if knowsBetter(e.Good, good, newest) {
			good = e.Good
		}
		serves := e.Serves() && e.Wants != nil
		if serves && knowsBetter(e.Runs, serving, newest) && !merge(e.Runs, newest).Same(newest) {
			serving = e.Runs
		}
	}
	good, serving = merge(good, newest), merge(serving, newest)
	if serving == nil || serving.Same(good) || good.Same(newest) {
		return []*roster.Stamp{good}
	}
	return []*roster.Stamp{good, serving}
}

func anyGood(r *roster.Roster, newest *roster.Stamp) bool {
	return r != nil && earlierSettings(r, newest)[0] != nil
}

// knowsBetter reports whether s tells more than best about the prefixes of the newest settings.
func knowsBetter(s, best, newest *roster.Stamp) bool {
	shared := sharedPrefixes(s, newest)
	switch {
	case shared == 0 || best == nil:
		return shared > 0
	case shared != sharedPrefixes(best, newest):
		return shared > sharedPrefixes(best, newest)
	case overrides(s, newest) != overrides(best, newest): // an override may hide a deadly key
		return overrides(best, newest)
	case overrides(s, newest): // the one that has stayed behind may know why
		return s.Revision < best.Revision
	}
	return s.Revision > best.Revision
}

// overrides reports whether s has keys below a prefix that the newest settings do not have.
func overrides(s, newest *roster.Stamp) bool {
	return slices.ContainsFunc(s.Layers, func(l roster.Layer) bool {
		return newest.ID(l.Prefix) == "" && l != roster.LayerOf(l.Prefix, nil)
	})
}

func sharedPrefixes(s, newest *roster.Stamp) (count int) {
	for _, l := range newest.Layers {
		if s.ID(l.Prefix) != "" {
			count++
		}
	}
	return count
}

// merge returns the newest settings, with the earlier keys for each prefix that both have.
func merge(earlier, newest *roster.Stamp) *roster.Stamp {
	if earlier == nil {
		return nil
	}
	merged := &roster.Stamp{Revision: earlier.Revision, Layers: slices.Clone(newest.Layers)}
	for i, l := range merged.Layers {
		merged.Layers[i].ID = cmp.Or(earlier.ID(l.Prefix), l.ID)
	}
	return merged
}
