package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// burstPause lets the writes of a script cause one restart.
	burstPause = 500 * time.Millisecond
	// aloneTrial is how long a program without a service may fail with a change, and go back.
	aloneTrial = 5 * time.Second
)

// known has the settings that the instance has read.
type known struct {
	latest  *Settings // nil until the cluster has answered
	newest  *Settings // the same, after burstPause
	quietAt time.Time
	copy    Copy
	// byRevision has those at the stable revision and at the target.
	byRevision map[int64]recollection
	// intactAt is the revision of the last settings without a loss. A later retry confirms one.
	intactAt int64
}

type recollection struct {
	settings *Settings // nil if they are forgotten
	answered bool
}

func newKnown(cfg Config) known {
	return known{latest: cfg.Newest, newest: cfg.Newest, copy: cfg.Copy,
		byRevision: map[int64]recollection{}, intactAt: revisionOf(cfg.Copy.Settings)}
}

// course is what the state of the rollout means for this instance.
type course struct {
	// current is false while the rest is from before an outage, or a read is under way.
	current bool
	state   roster.State
	turn    *roster.Turn // nil unless the instance holds it

	stable *Settings // nil if they are forgotten or refused
	// wanted are the settings at the target, or at a newer change that the state lacks yet.
	wanted  *Settings
	target  *Settings       // the same, but nil if the instance refuses them
	refusal *roster.Failure // says why
}

func (e SettingsRead) happen(in *Instance) {
	k := &in.known
	if k.newest == k.latest { // not for each write: steady ones would hold the restart back
		k.quietAt = in.now.Add(burstPause)
	}
	k.latest, k.newest = e.Settings, cmp.Or(k.newest, e.Settings)
}

func (e Recalled) happen(in *Instance) {
	if _, asked := in.known.byRevision[e.Revision]; asked {
		in.known.byRevision[e.Revision] = recollection{e.Settings, true}
	}
}

// setCourse brings the course, the local copy and the name of the program's settings up to date.
func (in *Instance) setCourse() {
	k, c, p := &in.known, &in.course, &in.program
	if k.newest != k.latest && in.reached(k.quietAt) {
		k.newest = k.latest
	}
	switch {
	case !in.cfg.Follows:
		return
	case in.cfg.Service:
		c.current = k.newest != nil && in.hasValidState() && in.followState()
	default:
		in.followAlone()
	}

	// The program keeps running for a change that leaves its values the same, such as an undo.
	for _, s := range []*Settings{c.stable, c.target} {
		if c.current && sameEffect(p.settings, s) {
			p.settings = s
		}
	}
	in.tell(&in.told, in.news())
}

// followState reports whether the instance has the settings that the state names.
func (in *Instance) followState() bool {
	k, c, s := &in.known, &in.course, in.store.roster.Stored.State
	if s.ID != cmp.Or(c.state.ID, k.copy.Rollout) {
		in.forgetRevisions()
	}
	c.state, c.turn = s, nil
	if s.Turn.IsHeldBy(in.cfg.Process, in.trial.endedTurn) {
		c.turn = s.Turn
	}
	maps.DeleteFunc(k.byRevision, func(revision int64, _ recollection) bool {
		return revision != s.Stable && revision != s.Target
	})

	loss := in.unconfirmedLoss()
	stable, hasStable := k.copy.Settings, true
	if s.Stable > 0 && loss == nil {
		stable, hasStable = in.settingsAt(s.Stable)
	}
	wanted := in.wantedSettings()
	switch {
	case !hasStable, wanted == nil:
		return false
	case loss != nil &&
		(wanted.Stamp.IsAfter(k.latest.Stamp.Revision) || !wanted.Stamp.Same(k.latest.Stamp)):
		return false // the change that it has not seen yet may end the loss
	}

	c.stable, c.wanted, c.target = usable(stable), wanted, usable(wanted)
	in.noteRefusal(loss)
	if s.Stable > 0 && loss == nil && c.stable != nil {
		in.save(Copy{c.stable, s.ID})
	}
	if f := in.trial.failure; f != nil && f.Settings.Revision < s.Target {
		in.trial.failure = nil
	}
	return true
}

// forgetRevisions is for a new state. The revisions of the last one may be of another history.
func (in *Instance) forgetRevisions() {
	clear(in.known.byRevision)
	in.known.intactAt, in.trial, in.course = 0, trial{}, course{}
	if p := &in.program; p.settings != nil {
		p.settings = restamped(p.settings, 0, p.settings.Stamp.Change)
	}
	if s := in.known.copy.Settings; s != nil {
		in.known.copy = Copy{Settings: restamped(s, 0, s.Stamp.Change)}
	}
}

func (in *Instance) unconfirmedLoss() error {
	k := &in.known
	if k.latest.Loss != nil && in.course.state.RetriedAt > k.intactAt {
		confirmed := *k.latest
		confirmed.Loss = nil
		k.latest, k.newest = &confirmed, &confirmed
		in.do(Confirm{})
	}
	if k.latest.Loss == nil {
		k.intactAt = k.latest.Stamp.Revision
	}
	if (k.latest.Loss == nil) != (k.newest.Loss == nil) {
		k.newest = k.latest
	}
	return k.latest.Loss
}

// settingsAt asks the cluster for those that the instance does not have.
func (in *Instance) settingsAt(revision int64) (_ *Settings, answered bool) {
	k := &in.known
	found, asked := k.byRevision[revision]
	for _, s := range []*Settings{k.copy.Settings, k.newest} {
		if found.settings == nil && revisionOf(s) == revision && s.Loss == nil {
			found = recollection{s, true}
		}
	}
	if !asked && !found.answered {
		in.do(Recall{Revision: revision, Newest: k.newest})
	}
	k.byRevision[revision] = found
	return found.settings, found.answered
}

// wantedSettings returns nil while the instance waits for a read, or for its watch.
func (in *Instance) wantedSettings() *Settings {
	k, target := &in.known, in.course.state.Target
	if k.newest.Stamp.IsAfter(target) {
		return k.newest
	}
	s, answered := in.settingsAt(target)
	if read := k.newest.Stamp.Revision; answered && read > target &&
		!k.newest.Stamp.Same(stampOf(s)) {
		// A key was deleted while the instance did not watch.
		changed := restamped(k.newest, read, read)
		if k.latest == k.newest {
			k.latest = changed
		}
		k.newest = changed
		return changed
	}
	return s
}

func (in *Instance) noteRefusal(loss error) {
	c := &in.course
	f := roster.Failure{Settings: c.wanted.Stamp}
	switch {
	case loss != nil:
		f.Reason, f.Cause, c.target = roster.KeysLost, shorten(loss.Error()), nil
	case c.wanted.Refusal != nil:
		f.Reason, f.Cause = roster.Refused, shorten(c.wanted.Refusal.Error())
	default:
		c.refusal = nil
		return
	}
	if c.refusal == nil || *c.refusal != f {
		c.refusal = &f
	}
}

// followAlone is for a program without a service. Its stable settings are the last ones that this
// process has run for aloneTrial, and it needs no turn.
func (in *Instance) followAlone() {
	k, c, p := &in.known, &in.course, &in.program
	if p.state == running && (!in.isAhead(p.settings) || in.reached(p.startedAt.Add(aloneTrial))) {
		in.save(Copy{Settings: p.settings})
	}
	c.current, c.stable, c.wanted, c.target = true, k.copy.Settings, k.newest, usable(k.newest)
	if f := in.trial.failure; f != nil && f.Settings.Same(stampOf(c.target)) {
		c.target = nil
	}
	if k.newest != nil {
		in.noteRefusal(k.newest.Loss)
	}
}

func (in *Instance) save(c Copy) {
	if c != in.known.copy {
		in.known.copy = c
		in.do(Save{c})
	}
}

// isAhead reports whether settings are newer than the stable ones, to which it could go back.
func (in *Instance) isAhead(s *Settings) bool {
	c := &in.course
	return c.stable != nil && !sameEffect(s, c.stable) && revisionOf(s) > c.state.Stable
}

// isOutdated reports whether the target would change something for a program with some settings.
func (in *Instance) isOutdated(s *Settings) bool {
	return in.course.target != nil && !sameEffect(s, in.course.target)
}

// mayTakeTarget reports whether the turn of the instance covers the target.
func (in *Instance) mayTakeTarget() bool {
	c := &in.course
	switch {
	case c.target == nil:
		return false
	case !in.cfg.Service:
		return true
	case c.turn == nil:
		return false
	case c.state.Halt != nil:
		return c.turn.Kind == roster.Try && !c.state.Halt.NoTries
	}
	// A further change is not proven, so only an instance that is alone in its turn takes it.
	return c.turn.Kind != roster.Wave || c.turn.Target >= c.target.Stamp.Revision
}

// restartDue reports whether the program should get other settings now.
func (in *Instance) restartDue() bool {
	c, p := &in.course, &in.program
	switch {
	case !c.current:
		return false
	case in.mayTakeTarget():
		if in.isOutdated(p.settings) {
			return true
		}
	case p.healthy:
		return false // it waits for its turn
	}
	if in.isAhead(p.settings) {
		return p.failed && !p.healthy // it goes back
	}
	// Whoever does not serve takes the stable settings without a turn.
	stable := cmp.Or(c.stable, c.target)
	return !p.healthy && revisionOf(p.settings) < c.state.Stable && stable != nil &&
		!sameEffect(p.settings, stable)
}

// news says why the program does not have the newest settings, if the user needs to know.
func (in *Instance) news() string {
	k, c, p := &in.known, &in.course, &in.program
	switch denied := in.store.denied(); {
	case p.settings == nil:
		return ""
	case denied != nil && usable(k.newest) != nil && !sameEffect(p.settings, k.newest):
		return fmt.Sprintf("the settings have changed at revision %d, but the program keeps the old "+
			"ones, because it cannot get a turn: %v", k.newest.Stamp.Change, denied)
	case !c.current:
		return in.told
	case c.refusal != nil:
		return "the program keeps its settings: " + c.refusal.Cause
	case c.state.Halt != nil:
		return "the rollout has halted, because " + c.state.Halt.Error()
	case !in.isOutdated(p.settings), !in.cfg.Service:
		return ""
	case c.state.Turn != nil && c.turn == nil && in.phase == roster.Serving:
		return "the settings have changed: the program restarts in its turn"
	}
	return in.told
}
