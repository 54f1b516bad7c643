package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// ErrNoInstance says that a service has no live instance.
var ErrNoInstance = errors.New("no instance runs")

// Progress says how far the newest settings of a service have come.
type Progress struct {
	Done    int             // instances that are healthy with them
	Pending int             // instances that may still get there
	Sick    []*roster.Entry // they were unhealthy before, and hold nobody up
	Awaited *roster.Entry   // the pending instance whose step comes next

	// Err says why the instances will not all run them without help.
	Err error
	// MayPass says that Err is often over within seconds, as when an instance has lost its lease.
	MayPass bool
}

// Complete reports whether the rollout has succeeded.
func (p Progress) Complete() bool { return p.Err == nil && p.Pending == 0 }

// ProgressOf judges a rollout for somebody who takes no part in it. newest has the layer of each
// prefix that a live instance uses: the instances may not have heard of a change yet.
func ProgressOf(r *roster.Roster, newest map[string]roster.Layer) (p Progress) {
	for _, e := range r.Entries {
		if e.Live() {
			p.add(r, e, newest)
		}
	}
	switch {
	case p.Err != nil, p.Done > 0, p.Pending > 0:
	case len(p.Sick) == 0:
		p.Err, p.MayPass = ErrNoInstance, true
	case slices.ContainsFunc(p.Sick, mayRecover):
		p.Awaited = p.Sick[slices.IndexFunc(p.Sick, mayRecover)]
		p.Pending, p.Sick = len(p.Sick), nil
	default:
		p.stop(fmt.Errorf("no instance is healthy. %s says: %s", p.Sick[0].Address, p.Sick[0].Cause))
	}
	return p
}

// mayRecover reports whether a sick instance still has its first try with a change.
func mayRecover(e *roster.Entry) bool { return e.Step == roster.Trying && e.Failure == nil }

func (p *Progress) add(r *roster.Roster, e *roster.Entry, newest map[string]roster.Layer) {
	wanted := &roster.Stamp{}
	if e.Runs != nil {
		for _, l := range e.Runs.Layers {
			wanted.Layers = append(wanted.Layers, newest[l.Prefix])
		}
	}
	current := e.Runs == nil || e.Runs.Same(wanted)
	failed := e.Failure != nil && e.Failure.Concerns(wanted)
	halt := r.Halt(wanted)

	switch {
	case e.Unreadable != nil:
		p.stop(fmt.Errorf("the record of %s cannot be read: %w", e.Address, e.Unreadable))
	case e.State == roster.Stopping:
	case failed && current && e.Failure.Kind == roster.Refused, // lost keys that it has not run
		failed && !e.Failure.Excused && (e.State == roster.Unhealthy || e.Step == roster.Held):
		p.stop(fmt.Errorf("the rollout has halted, because %w", e.Failure))
	case halt != nil && !current && halt.Kind != roster.Gone:
		p.stop(fmt.Errorf("the rollout has halted, because %w", halt))
	case halt != nil && !current && p.Err == nil:
		p.Err, p.MayPass = fmt.Errorf("the rollout has halted, because %w", halt), true
	case !current && e.Wants == nil:
		p.stop(fmt.Errorf("%s has older settings, and runs without --watch: restart it", e.Address))
	case failed && e.State == roster.Drained && !current:
		p.stop(e.Failure)
	case e.State == roster.Unhealthy && (current || failed) && !e.InTurn():
		p.Sick = append(p.Sick, e)
	case current && e.Step == "" && e.State != roster.Starting:
		p.Done++
	default:
		p.Pending++
		if p.Awaited == nil || e == cmp.Or(r.InTurn, r.Next) {
			p.Awaited = e
		}
	}
}

// stop notes the first cause that will not pass.
func (p *Progress) stop(cause error) {
	if p.Err == nil || p.MayPass {
		p.Err, p.MayPass = cause, false
	}
}
