package redirect

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Self is the member whose clients a Redirector sends away.
type Self interface {
	// Health also returns a channel that is closed at the next change.
	Health() (_ wire.Health, changed <-chan struct{})
	DiskFull() bool
	HasLeader() bool
	// LeaderIsOverdue reports whether an etcd would have ended the streams that require a leader.
	LeaderIsOverdue() bool
	// Starts reports whether the member draws no calls yet.
	Starts() bool
	// MissesLogin reports whether the token of a call is of a login that is not applied yet.
	MissesLogin(ctx context.Context) bool
	RequestTimeout() time.Duration
}

// Redirector carries out the verdicts for one member.
type Redirector struct {
	self        Self
	refused     refusedCalls // calls that were sent to other members
	reconnected refusedCalls // see askToReconnect
	tokens      refusedCalls // see hasNewToken
	keptAway    refusedCalls // hosts; see keepAway
	resets      refusedCalls // see parts
	movable     openStreams
}

// NewRedirector returns a Redirector that has refused nothing.
func NewRedirector(self Self) *Redirector {
	return &Redirector{
		self:        self,
		refused:     refusedCalls{forget: forgetCall},
		reconnected: refusedCalls{forget: forgetReconnects},
		tokens:      refusedCalls{forget: forgetReconnects},
		keptAway:    refusedCalls{forget: stayAway},
		resets:      refusedCalls{forget: forgetResets},
		movable:     openStreams{open: map[*OpenStream]struct{}{}},
	}
}

// Handler runs a call as a healthy member would.
type Handler func(context.Context) error

func (r *Redirector) state(h wire.Health) State {
	m := State{Health: h, DiskFull: r.self.DiskFull(), HasLeader: r.self.HasLeader(),
		Starts: r.self.Starts(), RequestTimeout: r.self.RequestTimeout()}
	if age := r.movable.sickFor(); age != forever { // otherwise it has only just begun
		m.SickFor = age
	}
	return m
}

// decide adds the facts that the caller does not have.
func (r *Redirector) decide(ctx context.Context, h wire.Health, c Call) Verdict {
	c.MissesLogin = h.Redirects() && r.self.MissesLogin(ctx)
	return Decide(r.state(h), c)
}

// await waits for a change. It returns false if the time or the context ends first.
func await(ctx context.Context, changed <-chan struct{}, limit time.Duration) bool {
	select {
	case <-changed:
		return true
	case <-ctx.Done():
	case <-time.After(limit):
	}
	return false
}
