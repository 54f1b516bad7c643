package overview

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

const (
	// shortPatience lets an instance that has lost its lease, or has just started, write its
	// record.
	shortPatience = 15 * time.Second
	// longPatience is for a problem that a start or a rollout may be about to end.
	longPatience = 10 * time.Minute
)

// ErrNoInstance says that a service has no instance that runs.
var ErrNoInstance = errors.New("no instance runs")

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
	unheard   bool // a change has not reached the state yet
	outdated  int  // they run other settings than the newest ones
	starting  int
	failing   int       // they are lost, and have said why
	blocked   error     // by an instance that will never have the newest settings
	stranger  *Instance // callers find it, and it has no record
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
			c.addRunning(in, g)
		}
	}
	if r := s.Rollout; r != nil {
		// Between a restore and the first word of an instance, the keys are those of the backup.
		c.unheard = c.unheard || (c.followers > 0 && r.state.IsFromBackup(g.At))
		for _, newest := range g.Newest {
			c.unheard = c.unheard || (s.Halt != nil && newest.Change > r.Target)
		}
	}
	return c
}

func (c *census) addRunning(in *Instance, g Goal) {
	e := in.record
	c.Running++
	if e.Follows() {
		c.followers++
		c.unheard = c.unheard || !g.isNewest(e.Wants)
	}
	// After a restore, other values may have the same revisions, and so the same ID.
	current := g.isNewest(settingsOf(e)) &&
		(e.Wants == nil || settingsOf(e).Revision >= e.Wants.Revision)
	if !current {
		c.outdated++
	}
	if in.State == Starting || in.State == Restarting {
		c.starting++
	}
	switch {
	case !current && !e.Follows():
		c.blocked = fmt.Errorf("%s has older settings, and runs without --watch, or with an earlier "+
			"release: restart it", in.Address)
	case current && e.Ready && in.Step == "":
		c.Serving++
	case in.State == Unhealthy, in.Lost && current:
	case c.Awaited == nil, in.Step == TakesTurn, in.Step == Trying:
		c.Awaited = in
	}
}

// Progress judges a service for "services --wait".
func (s *Service) Progress(g Goal) Progress {
	c := s.count(g)
	r := s.Rollout
	final := c.followers == 0 || (r != nil && r.Stable == r.Target && r.state.Turn == nil)
	settled := final && s.Halt == nil && !c.unheard && c.outdated == 0 && c.Awaited == nil
	// The patience of an instance that has failed lasts while something is being tried.
	patience := shortPatience
	if (c.starting > 0 && c.starting >= c.failing) ||
		(!final && (c.Serving > 0 || c.Awaited != nil || (r != nil && r.state.Turn != nil))) {
		patience = longPatience
	}

	switch {
	case s.Halt != nil && !c.unheard:
		c.Err = fmt.Errorf("the rollout has halted, because %w", &s.Halt.Halt)
	case c.blocked != nil:
		c.Err = errors.New(words.Shown(c.blocked.Error()))
	case c.stranger != nil:
		c.Patience, c.Err = shortPatience, fmt.Errorf("nobody knows the settings of %s, because it "+
			"has no record. It needs `run --service`, and the permission readwrite for %q",
			words.Shown(c.stranger.Address), roster.Prefix(s.Name))
	case settled && g.Instances > 0 && c.Serving >= g.Instances:
		c.Reached = true
	case s.Lost > 0 && (g.Instances == 0 || (c.failing > 0 && c.Serving < g.Instances)):
		c.Patience, c.Err = patience, errors.New(s.Problems()[0].Text)
	case g.Instances > 0: // more may be about to start
	case c.Running == 0:
		c.Patience, c.Err = shortPatience, ErrNoInstance
	case settled && c.Serving == 0: // all are drained, and unhealthy
		c.Patience, c.Err = patience, errors.New("no instance is healthy")
	default:
		c.Reached = settled
	}
	return c.Progress
}
