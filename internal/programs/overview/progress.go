package overview

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

const (
	// shortPatience lets an instance write its record, after its start or the loss of its lease.
	shortPatience = 15 * time.Second
	// silencePatience outlasts the lease of an instance that has died.
	silencePatience = 90 * time.Second
	// longPatience is for a problem that a start or a rollout may be about to end.
	longPatience = 10 * time.Minute
)

// Goal is what somebody waits for.
type Goal struct {
	// Newest has the settings below each prefix of Service.Prefixes, as the cluster has them now.
	// The instances may not have heard of a change yet.
	Newest map[string]*roster.Stamp
	At     follow.Position // of the keys of the service
	// Instances is the number that have to serve. Without it, none may be lost.
	Instances int
}

// Progress says how far a service is from a Goal.
type Progress struct {
	Reached bool
	Serving int       // instances that are ready, and have the newest settings
	Running int       // all instances that run
	Awaited *Instance // one that is on its way, or nil

	// Err says why the goal is not reached without help, if that lasts for Patience.
	Err      error
	Patience time.Duration
	obstacle obstacle
}

// Prefixes returns those of the settings of the instances that run, and of the halt.
func (s *Service) Prefixes() (prefixes []string) {
	for _, in := range s.Instances {
		if e := in.record; e != nil && e.Live() {
			prefixes = append(prefixes, settingsOf(e).Prefixes()...)
		}
	}
	if s.Halt != nil {
		prefixes = append(prefixes, s.Halt.Prefixes...)
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// HasNewsFor reports whether an instance has seen a change that a Goal lacks.
func (s *Service) HasNewsFor(g Goal) bool {
	return slices.ContainsFunc(s.Instances, func(in Instance) bool {
		e := in.record
		return e != nil && e.Follows() &&
			slices.ContainsFunc(e.Wants.Layers, func(l roster.Layer) bool {
				return g.Newest[l.Prefix] == nil || e.Wants.Change > g.Newest[l.Prefix].Revision
			})
	})
}

func settingsOf(e *roster.Entry) *roster.Stamp {
	switch {
	case e.Runs != nil:
		return e.Runs
	case e.Wants != nil:
		return e.Wants
	}
	return &roster.Stamp{}
}

func (g Goal) isNewest(s *roster.Stamp) bool {
	return !slices.ContainsFunc(s.Layers, func(l roster.Layer) bool {
		return g.Newest[l.Prefix].ID(l.Prefix) != l.ID
	})
}

// census counts the instances of a service for a Goal.
type census struct {
	Progress
	followers int
	outdated  int // they run other settings than the newest ones
	starting  int
	sick      int // they run, and have not recovered from a failure
	failing   int // they are lost, and have said why
	// corrected says that a change will end the halt, as soon as an instance sees it.
	corrected bool

	blocked  error     // by an instance that will never have the newest settings
	stranger *Instance // callers find it, and it has no record
	unheard  *Instance // it has not seen the newest settings
	unlisted *Instance // it serves, and callers do not find it
}

func (s *Service) count(g Goal) (c census) {
	for i := range s.Instances {
		in := &s.Instances[i]
		if in.Lost && in.State != Vanished {
			c.failing++
		}
		switch e := in.record; {
		case in.Listed && e == nil:
			c.stranger = in
		case e == nil, !e.Live(), e.Phase == roster.Terminating:
		case in.State == Unknown:
			c.blocked = fmt.Errorf("%s is not known: %s", in.Address, in.Cause)
		default:
			c.addRunning(in, g, s.Rollout)
		}
	}
	for _, newest := range g.Newest {
		c.corrected = c.corrected || (s.Rollout != nil && newest.Change > s.Rollout.Target)
	}
	return c
}

func (c *census) addRunning(in *Instance, g Goal, r *Rollout) {
	e := in.record
	c.Running++
	if e.Follows() {
		c.followers++
		// Between a restore and the first word of an instance, the keys are those of the backup.
		if !g.isNewest(e.Wants) || (r != nil && r.state.IsFromBackup(g.At)) {
			c.unheard = in
		}
	}
	// After a restore, other values may have the same revisions, and so the same ID.
	current := g.isNewest(settingsOf(e)) &&
		(e.Wants == nil || settingsOf(e).Revision >= e.Wants.Revision)
	if !current {
		c.outdated++
	}
	if !e.Ready && in.State != Unhealthy {
		c.starting++
	}
	if e.Reason != "" {
		c.sick++
	}
	switch {
	case !current && !e.Follows():
		c.blocked = fmt.Errorf("%s has older settings, and runs without --watch, or with an earlier "+
			"release: restart it", in.Address)
	case in.State == Healthy && !in.Listed && in.Mark == "":
		c.unlisted, c.Awaited = in, cmp.Or(c.Awaited, in)
	case current && e.Ready && in.Step == "":
		c.Serving++
	case in.State == Unhealthy, in.Lost && current:
	case c.Awaited == nil, in.Step == TakesTurn, in.Step == Trying:
		c.Awaited = in
	}
}

// Progress judges a service for "services --wait".
func (s *Service) Progress(g Goal) Progress {
	c, r := s.count(g), cmp.Or(s.Rollout, &Rollout{})
	final := c.followers == 0 || (r.Stable > 0 && r.Stable == r.Target && r.state.Turn == nil)
	settled := final && c.unheard == nil && c.outdated == 0 && c.Awaited == nil
	// The patience of an instance that has failed lasts while something is being tried.
	patience := shortPatience
	if (c.starting > 0 && c.starting >= c.failing) || (g.Instances > 0 && c.failing == 0) ||
		(!final && (c.Serving > 0 || c.Awaited != nil || r.state.Turn != nil)) {
		patience = longPatience
	}
	fail := func(patience time.Duration, format string, args ...any) {
		c.Err, c.Patience = errors.New(words.Shown(fmt.Sprintf(format, args...))), patience
		c.obstacle = obstacle{format, r.Stable, r.Target}
	}

	switch {
	case s.Halt != nil && (c.corrected || c.unheard != nil):
		fail(silencePatience, "the rollout has halted, because %v", s.Halt)
	case s.Halt != nil:
		fail(0, "the rollout has halted, because %v", s.Halt)
	case c.blocked != nil:
		fail(0, "%v", c.blocked)
	case c.stranger != nil:
		fail(shortPatience, "nobody knows the settings of %s, because it has no record. It needs "+
			"`run --service`, and the permission readwrite for %q", c.stranger.Address,
			roster.Prefix(s.Name))
	case settled && g.Instances > 0 && c.Serving >= g.Instances:
		c.Reached = true
	case s.Lost > 0 && (g.Instances == 0 || c.Serving < g.Instances):
		fail(patience, "%s %s", s.Problems()[0].Text, s.Problems()[0].Advice)
	case c.unheard != nil:
		fail(silencePatience, "%s has not seen the newest settings: look at its log on %s",
			c.unheard.Address, Word(c.unheard.Machine))
	case c.unlisted != nil:
		fail(silencePatience, "%s is healthy, but not listed: look at its log on %s",
			c.unlisted.Address, Word(c.unlisted.Machine))
	case c.Running > 0 && c.sick == c.Running: // all are drained
		fail(patience, "no instance is healthy")
	case c.Serving < g.Instances && c.Awaited == nil:
		fail(longPatience, "only %d of %d instances serve", c.Serving, g.Instances)
	case c.Running == 0:
		fail(shortPatience, "no instance runs as %q: give the name of --service. `%s` lists the "+
			"names", s.Name, words.Cairn("services"))
	default:
		c.Reached = settled
	}
	return c.Progress
}

// Wait keeps the time for which a Goal has had the same obstacle.
type Wait struct {
	obstacle obstacle
	since    time.Time
}

// obstacle is a kind of error, at one step of a rollout. Each new one gets the whole patience.
type obstacle struct {
	kind   string
	stable int64
	target int64
}

// Left takes each Progress, and returns the time until that is the result, if nothing changes.
func (w *Wait) Left(p Progress, now time.Time) time.Duration {
	if p.obstacle != w.obstacle {
		w.obstacle, w.since = p.obstacle, now
	}
	switch {
	case p.Reached:
		return 0
	case p.Err == nil:
		return math.MaxInt64
	}
	return max(0, p.Patience-now.Sub(w.since))
}
