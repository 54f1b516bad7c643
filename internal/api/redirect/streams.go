package redirect

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// AdmitStream returns an error if the client should open a new stream on another member.
//
// A watch that keeps coming back has no other endpoint. It is admitted, because it can read the
// history here. A keep-alive stream that is of no use here is never admitted: its client loses
// nothing by trying again. Neither rule decides when a stream that requires a leader ends.
func (r *Redirector) AdmitStream(ctx context.Context, c Call) error {
	h, changed := r.self.Health()
	if c.way() != methods.Moves || r.decide(ctx, h, c) == Serve {
		return nil
	}
	switch {
	case c.isKeepAlive() && c.From.HasToken && r.hasNewToken(ctx):
		r.keepAway(ctx)
	case c.isKeepAlive():
		r.shuffleEndpoints(ctx)
	case r.HasComeBack(ctx, c):
		return nil
	}

	await(ctx, changed, ClientPause) // some clients retry without a pause of their own
	// A login that this member has missed proves that the client has a better place.
	if c.From.NeedsLeader && r.self.LeaderIsOverdue() && !r.self.MissesLogin(ctx) {
		return wire.ErrNoLeader
	}
	return wire.Unavailable(h.Cause.Text())
}

// HasComeBack counts the refusal of a watch, and reports whether it is one too many.
func (r *Redirector) HasComeBack(ctx context.Context, c Call) bool {
	key := callKey{host: access.HostOf(ctx), method: c.Path}
	before := r.refused.get(key)
	count := before.next()
	if count > StayAfter {
		r.refused.set(key, 0)
		return true
	}
	if count != before.count {
		r.refused.set(key, count)
		if count%reconnectAfter == 0 {
			r.askToReconnect(ctx, c.From)
		}
	}
	return false
}

// RunStream runs a stream, and ends it when it must move. If the member is sick already, the
// stream gets a request timeout to read the history.
func (r *Redirector) RunStream(ctx context.Context, c Call, run Handler) error {
	if c.way() != methods.Moves {
		return run(ctx)
	}
	s, m := &OpenStream{call: c}, &r.movable
	ctx, s.end = context.WithCancelCause(ctx)
	defer s.end(nil)
	if h, _ := r.self.Health(); c.needsAnother(h) && h.Cause != wire.CauseCorrupt {
		s.until = time.Now().Add(r.self.RequestTimeout())
	}
	m.locked(func() { m.open[s] = struct{}{} })
	defer m.locked(func() { delete(m.open, s) })

	err := run(context.WithValue(ctx, openStreamKey{}, s))
	if h, _ := r.self.Health(); h.Sick() && c.isKeepAlive() && c.From.HasToken {
		// Whatever has ended the stream, its client may come back with this token.
		r.tokens.set(tokenKey(ctx), tokenOld)
	}
	if cause := context.Cause(ctx); err != nil && wire.IsRefusal(cause) {
		if !c.From.IsGo {
			r.askToReconnect(ctx, c.From)
		}
		return cause
	}
	return err
}

// FollowHealth ends the streams that must move. Call it after each change of the health, and again
// and again while the member is sick.
func (r *Redirector) FollowHealth(h wire.Health, electionTimeout time.Duration) {
	r.movable.move(h, electionTimeout)
	if h.Stage == wire.StageWell {
		r.refused.clear()
	}
}
