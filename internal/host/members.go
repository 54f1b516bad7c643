package host

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// NewMemberID returns the ID of a member that is added now.
func NewMemberID(peerURLs []string) cluster.ID {
	return cluster.MemberID(peerURLs, "", time.Now().UnixNano())
}

// AddMember adds a member (v3-grpc.md section 17).
func (h *Host) AddMember(
	ctx context.Context, peerURLs []string, as cluster.Kind,
) (cluster.Member, error) {
	m := cluster.Member{
		ID:          NewMemberID(peerURLs),
		PeerURLs:    peerURLs,
		IsLearner:   as != cluster.Voter,
		AutoPromote: as == cluster.Candidate,
	}
	kind := raftpb.ConfChangeAddNode
	if m.IsLearner {
		kind = raftpb.ConfChangeAddLearnerNode
	}
	return m, h.changeMember(ctx, replica.MemberChange{Type: kind, Member: m})
}

// RemoveMember removes a member for good.
func (h *Host) RemoveMember(ctx context.Context, id cluster.ID) error {
	return h.removeMember(ctx, id, cluster.Shrinks)
}

// RemoveForGood is RemoveMember, after which each other list with this member is outdated.
func (h *Host) RemoveForGood(ctx context.Context, id cluster.ID) error {
	return h.removeMember(ctx, id, cluster.ForGood)
}

func (h *Host) removeMember(ctx context.Context, id cluster.ID, how cluster.Removal) error {
	return h.changeMember(ctx, replica.MemberChange{
		Type:    raftpb.ConfChangeRemoveNode,
		Member:  cluster.Member{ID: id},
		Removal: how,
	})
}

// UpdateMember changes a member's peer URLs.
func (h *Host) UpdateMember(ctx context.Context, id cluster.ID, peerURLs []string) error {
	m, _ := h.View().Cluster.Member(id)
	return h.changeMember(ctx, replica.MemberChange{
		Type:   raftpb.ConfChangeUpdateNode,
		Member: cluster.Member{ID: id, PeerURLs: peerURLs, IsLearner: m.IsLearner},
	})
}

// PromoteMember makes a learner a voter.
func (h *Host) PromoteMember(ctx context.Context, id cluster.ID) error {
	err := h.changeMember(ctx, replica.MemberChange{
		Type:    raftpb.ConfChangeAddNode,
		Member:  cluster.Member{ID: id},
		Promote: true,
	})
	switch {
	case !h.IsLeader():
	case err == nil:
		h.cfg.Metrics.Promoted.Inc()
	default:
		h.cfg.Metrics.NotPromoted.WithLabelValues(err.Error()).Inc()
	}
	return err
}

// changeMember brings a membership change to the replica, or to the leader, and waits for its
// effect.
func (h *Host) changeMember(ctx context.Context, c replica.MemberChange) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for {
		_, err := h.atLeader(ctx, leaderRequest{
			local: func(ctx context.Context) (replica.Answer, error) {
				return h.request(ctx, func(r *replica.Replica, t *replica.Ticket) {
					r.ChangeMember(h.now(), t, c)
				})
			},
			remote: func(ctx context.Context, url string) error {
				_, err := h.cfg.Others.Promote(ctx, url, c.Member.ID)
				return err
			}})
		if !errors.Is(err, replica.ErrTermOver) {
			return err
		}
		// The next leader knows whether the learner is ready.
	}
}

// MoveLeader hands leadership to a voter and waits until it leads.
func (h *Host) MoveLeader(ctx context.Context, to cluster.ID) error {
	_, err := h.request(ctx, func(r *replica.Replica, t *replica.Ticket) { r.MoveLeader(t, to) })
	return err
}
