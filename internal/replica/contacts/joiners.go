package contacts

import (
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxJoiners   = 16
	requestLasts = 5 * time.Second
)

// Options are those for the changes that a leader makes by itself.
type Options struct {
	// Enabled lets this member add and remove members while it leads.
	Enabled      bool
	Zone         string
	Priority     int
	ReplaceAfter time.Duration
	// Token is the checksum of this member's token, or "" if that is the default.
	Token string
}

// CharterDue reports whether this member has to complete the charter. Any member may be the only
// one with the token, because "member add" prints none.
func (b *Book) CharterDue(me Self) (token string, due bool) {
	return b.cfg.Token, b.cfg.Enabled && me.Healthy && me.Leader != 0 &&
		(me.Acts || b.cfg.Token != "") && me.View.Level() >= wire.Level4 &&
		me.View.Cluster.Charter().Lacks(b.cfg.Token)
}

// joiner is a process without data that has asked this member.
type joiner struct {
	cluster.JoinRequest
	until   time.Duration
	refusal string
}

// Join takes the request of a joiner. A refused request is kept, too, so that the operator sees it.
func (b *Book) Join(me Self, q cluster.JoinRequest, refusal string) cluster.JoinResponse {
	if me.View.Cluster.Removed(q.ID) {
		return cluster.JoinResponse{Removed: true, Reason: "it was removed, and takes a new ID"}
	}
	b.joiners = slices.DeleteFunc(b.joiners, func(j joiner) bool {
		return j.ID == q.ID || refusal == "" && j.refusal == "" &&
			cluster.ShareURL(j.PeerURLs, q.PeerURLs)
	})
	if len(b.joiners) == maxJoiners {
		// Spares must not keep a member out that has lost its disk.
		i := slices.IndexFunc(b.joiners, func(j joiner) bool {
			return !j.Listed || j.refusal != ""
		})
		if i < 0 || !q.Listed {
			return cluster.JoinResponse{Spare: true,
				Reason: fmt.Sprintf("%d other processes wait to join", maxJoiners)}
		}
		b.joiners = slices.Delete(b.joiners, i, i+1)
	}
	b.joiners = append(b.joiners, joiner{q, b.now + requestLasts, refusal})
	_, waits := b.Plan(me)
	for _, w := range waits {
		if w.ID == q.ID {
			return w.JoinResponse
		}
	}
	return cluster.JoinResponse{Reason: "it was added, and starts"}
}

// Plan returns the next step of autopilot, or nil, and who waits.
func (b *Book) Plan(me Self) (*autopilot.Step, []autopilot.Wait) {
	members, now := me.View.Cluster.Members(), b.now
	b.joiners = slices.DeleteFunc(b.joiners, func(j joiner) bool {
		_, added := me.View.Cluster.Member(j.ID)
		return added || now >= j.until || me.View.Cluster.Removed(j.ID)
	})
	voters, _ := me.Voters()
	learners := len(members) - voters
	if learners+len(b.joiners) == 0 {
		return nil, nil
	}
	c := autopilot.Cluster{Observed: now - b.since, Closed: b.closedToJoiners(me),
		LearnerFits: learners < me.View.MaxLearners && !me.LearnerLimitsDisagree(),
		KnowsSpares: me.View.Level() >= wire.Level3, Sabotage: b.cfg.Sabotage,
		Charter: me.View.Cluster.Charter()}
	for _, m := range members {
		c.Members = append(c.Members, b.observed(me, m))
	}
	var refused []autopilot.Wait
	for _, j := range b.joiners {
		if j.refusal == "" {
			c.Joiners = append(c.Joiners, j.JoinRequest)
			continue
		}
		refused = append(refused, autopilot.Wait{ID: j.ID, Name: j.Name, Zone: j.Zone,
			JoinResponse: cluster.JoinResponse{Reason: j.refusal}})
	}
	step, waits := c.Plan()
	return step, append(waits, refused...)
}

// closedToJoiners returns why this member adds and removes nobody, or "".
func (b *Book) closedToJoiners(me Self) string {
	for _, m := range me.View.Cluster.Members() {
		if p := me.Peer(m.ID); p.Active && p.Etcd {
			return fmt.Sprintf("member %s runs etcd: upgrade it", autopilot.Member{Member: m})
		}
	}
	switch {
	case me.Leader == 0:
		return "the cluster has no leader, and autopilot does nothing without a majority"
	case !me.Acts:
		return "it has not reached the leader"
	case !b.cfg.Enabled:
		return fmt.Sprintf("the leader %s runs without --autopilot", b.cfg.Name)
	}
	return ""
}
