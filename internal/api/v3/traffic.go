package v3

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/traffic"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// This file gives package traffic its facts, and carries out its verdicts.

// promotionPoll is the time between two looks of a learner that waits for its promotion.
const promotionPoll = 20 * time.Millisecond

// trafficFacts returns what this member knows of itself now.
func (s *service) trafficFacts() traffic.Member {
	var facts traffic.Member
	if s.cfg.Waiting != nil {
		facts.Gate = s.cfg.Waiting() // first: the view behind an open gate has caught up
	}
	v := s.View()
	me, _ := v.Cluster.Member(s.MemberID())

	facts.Learner = me.IsLearner
	facts.Joins = me.IsLearner && (me.AutoPromote || me.SpareOf > 0)
	facts.Unprotected = facts.Gate != "" && s.cfg.ExpectsUsers && !v.Auth.Enabled
	// A member publishes its URLs through the log, so it has applied all that came before them. The
	// data of a restore are whole before that.
	restored := v.History != nil && v.History.Kind == history.Restored
	facts.HasData = len(me.ClientURLs) > 0 || restored
	return facts
}

// decideTraffic returns the verdict on a call, and the obstacle that a refusal names.
func (s *service) decideTraffic(
	ctx context.Context, servedBy methods.States,
) (_ traffic.Verdict, obstacle string) {
	facts := s.trafficFacts()
	obstacle = facts.Obstacle()
	var from wire.Client
	if obstacle != "" { // otherwise the client makes no difference, and each call comes here
		from = access.ClientOf(ctx)
	}
	return traffic.Decide(facts, servedBy, from), obstacle
}

// admitTraffic returns nil when the member serves a method for this client. It may wait for that.
func (g *interceptor) admitTraffic(ctx context.Context, m methods.Method) error {
	verdict, obstacle := g.decideTraffic(ctx, m.ServedBy)
	if verdict == traffic.Wait {
		err := g.awaitTraffic(ctx)
		if err != nil {
			return err
		}
		verdict, obstacle = g.decideTraffic(ctx, m.ServedBy)
	}
	if verdict == traffic.Redirect && m.Shape.Streams() {
		return wire.Unavailable(obstacle) // a client opens a stream again only after this code
	}
	return errorOfVerdict(verdict, obstacle)
}

// checkServing is admitTraffic for a handler that has found a linearizable read in its request.
// The table of methods cannot tell that read from a serializable one.
func (s *service) checkServing(ctx context.Context) error {
	return errorOfVerdict(s.decideTraffic(ctx, methods.Voter))
}

func errorOfVerdict(verdict traffic.Verdict, obstacle string) error {
	switch verdict {
	case traffic.Serve:
		return nil
	case traffic.RefuseAsLearner:
		return wire.ErrNotSupportedForLearner
	case traffic.Redirect:
		return wire.Redirect(obstacle)
	}
	return status.Error(codes.Unavailable, wire.StartingPrefix+obstacle)
}

// awaitTraffic waits until the member draws calls, unless the call or the server ends first.
func (g *interceptor) awaitTraffic(ctx context.Context) error {
	return g.runEndable(ctx, false, func(ctx context.Context) error {
		select {
		case <-g.drawsCalls:
			return nil
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	})
}

// Obstacle returns why the member draws no calls yet, or "" if it does.
func (s *Server) Obstacle() string { return s.interceptor.trafficFacts().Obstacle() }

// DrawsCalls returns a channel that is closed after SetReady, when no obstacle is left.
func (s *Server) DrawsCalls() <-chan struct{} { return s.interceptor.drawsCalls }

// SetReady tells that the gates are open. Connections and calls that wait go on, at once or after
// the promotion of a learner that joins. Call it once.
func (s *Server) SetReady() {
	if s.Obstacle() == "" {
		s.drawCalls()
		return
	}
	s.following.Go(s.followTraffic)
}

// followTraffic waits for the promotion of this member, or until the server stops.
func (s *Server) followTraffic() {
	poll := time.NewTicker(promotionPoll)
	defer poll.Stop()
	for s.Obstacle() != "" {
		select {
		case <-s.quit:
			return
		case <-poll.C:
		}
	}
	s.drawCalls()
}

func (s *Server) drawCalls() {
	s.publishHealth()
	close(s.interceptor.drawsCalls)
	s.Release()
}
