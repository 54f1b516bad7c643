package host

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Renew gives a lease its full TTL again and returns the TTL in seconds, or 0 if there is no such
// lease. Only the leader can do it; another member asks the leader. If the lease's time is over,
// Renew waits until the lease has ended.
func (h *Host) Renew(ctx context.Context, id int64) (ttlSeconds int64, err error) {
	if ttl, ok := h.shared.RenewLocally(h.now(), h.View().Leases, id); ok {
		h.cfg.Metrics.LeaseRenewed.Inc()
		return ttl, nil
	}
	a, err := h.requestOfLeader(ctx, func(r *replica.Replica, t *replica.Ticket) { r.Renew(t, id) },
		func(ctx context.Context, url string) (err error) {
			ttlSeconds, err = h.cfg.Others.Renew(ctx, url, id)
			return err
		})
	return max(ttlSeconds, a.Seconds), err
}

// Remaining is how long a lease has left, negative once it is over. known is false for a lease that
// does not exist.
func (h *Host) Remaining(
	ctx context.Context, id int64,
) (left time.Duration, known bool, err error) {
	a, err := h.requestOfLeader(ctx, func(r *replica.Replica, t *replica.Ticket) {
		r.TimeToLive(t, id)
	},
		func(ctx context.Context, url string) error {
			r, err := h.cfg.Others.TimeToLive(ctx, url, id, false)
			left, known = time.Duration(r.GetTTL())*time.Second, err == nil && r.GetTTL() >= 0
			if errors.Is(err, wire.ErrLeaseNotFound) {
				return nil
			}
			return err
		})
	if a.Found {
		left, known = a.Left, true
	}
	return left, known, err
}

// Left tells how long leases have left, by the clock of this member. Only the leader's answer is
// right.
func (h *Host) Left(ids []int64) []time.Duration { return h.shared.Left(h.now(), ids) }

// NewLeaseID picks an ID for a lease whose client did not: positive, and unused before.
func (h *Host) NewLeaseID() int64 { return int64(h.shared.NextID() &^ (1 << 63)) }

// askAgain is the pause before a question is asked again that no leader has answered.
const askAgain = 50 * time.Millisecond

// requestOfLeader brings a request to the replica. If another member leads, it asks that one:
// remote asks at one of the leader's peer URLs.
func (h *Host) requestOfLeader(ctx context.Context, local func(*replica.Replica, *replica.Ticket),
	remote func(ctx context.Context, url string) error) (replica.Answer, error) {
	// The replica answers within the request timeout, and knows best what to say then.
	ctx, cancel := context.WithTimeout(ctx, h.RequestTimeout()+time.Second)
	defer cancel()
	for {
		a, err := h.request(ctx, local)
		if errors.Is(err, context.DeadlineExceeded) {
			err = wire.ErrTimeout
		}
		switch {
		case errors.Is(err, replica.ErrNoLeader):
		case err != nil, a.Ask == 0:
			return a, err
		case h.cfg.Others == nil:
			return a, wire.ErrNoLeader
		default:
			if answered, err := h.askMember(ctx, a.Ask, remote); answered {
				return replica.Answer{}, err
			}
		}
		// The leader may be gone, or another one on its way.
		if h.pause(ctx, askAgain) != nil {
			if ctx.Err() != nil {
				return replica.Answer{}, wire.ErrTimeout
			}
			return replica.Answer{}, wire.ErrStopped
		}
	}
}

// askMember asks a member at one of its peer URLs after the other, until one answers.
func (h *Host) askMember(
	ctx context.Context, id cluster.ID, ask func(ctx context.Context, url string) error,
) (answered bool, err error) {
	m, _ := h.View().Cluster.Member(id)
	for _, url := range m.PeerURLs {
		if err = ask(ctx, url); !unanswered(err) {
			return true, err
		}
	}
	return false, err
}

// unanswered reports whether a question may be asked again: nobody was reached, or not the leader.
func unanswered(err error) bool {
	if err == nil {
		return false
	}
	s, ok := status.FromError(err)
	return !ok || errors.Is(err, wire.ErrNotLeader) || s.Code() == codes.Unavailable
}

func (h *Host) pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-h.life.stop:
		return wire.ErrStopped
	}
}
