package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// This file has the member's end of "cairn recover". The recovery itself is a start with
// config.Env.Recovering, which does what --force-new-cluster does.

func (s *Server) recoverPage() http.Handler {
	restart := s.cfg.Env().Recover
	if restart == nil {
		return http.NotFoundHandler()
	}
	var yielded atomic.Bool
	return peer.RecoverHandler(func(ctx context.Context, begins bool) peer.Recovery {
		r := s.planRecovery(ctx, begins)
		// This comes last: a survivor is silent while it restarts, but it has told this one before.
		if yielded.Load() {
			r.Refusal = "another survivor has begun to recover. If it has failed, stop it for " +
				"good, restart this member, and run the command again"
		}
		return r
	}, func() {
		s.log.Warn(`restarting as the only member, because of "cairn recover"`)
		restart()
	}, func() { yielded.Store(true) })
}

func (s *Server) planRecovery(ctx context.Context, begins bool) peer.Recovery {
	v := s.host.View()
	c := bootstrap.Cluster{ID: s.host.ClusterID(), Me: cluster.Member{ID: s.host.MemberID()},
		Members: v.Cluster.Members()}
	r := peer.Recovery{Name: s.cfg.Name, Cluster: c.ID}
	var urls []string
	for _, m := range c.Members {
		if m.ID != c.Me.ID {
			r.Removes, urls = append(r.Removes, m), append(urls, m.PeerURLs...)
		}
	}
	survivors := sight(ctx, s.others, urls)
	me, err := s.host.Presence(ctx)
	switch {
	case err != nil:
		r.Refusal = fmt.Sprintf("it cannot read its own state (%v)", err)
	case v.Position().Index == 0:
		r.Refusal = "it has no data yet. Run the command on a member that has them"
	case len(r.Removes) == 0:
		r.Refusal = "it is the only member, and needs no recovery. If an earlier run has made it " +
			"so, only the last step is left.\n" + afterRecovery(&s.cfg)
	case s.confirmsLeader(ctx), c.CheckMajorityLost(ctx, s.others) != nil:
		r.Refusal = `the cluster has a quorum, and needs no recovery. If it does not work, run ` +
			`"cairn doctor"`
	default:
		r.Refusal = cmp.Or(quorumBeside(ctx, s.others, c.ID, survivors),
			bootstrap.OtherSurvivor(me, survivors))
	}
	for _, at := range survivors {
		if !begins || r.Refusal != "" || at.Err != nil || at.Cluster != c.ID {
			continue
		}
		if err := s.others.AnnounceRecovery(ctx, at.URL); err != nil {
			r.Refusal = fmt.Sprintf("it cannot tell the survivor %s (%v). Run the command again",
				at.Name, err)
		}
	}
	return r
}

// quorumBeside returns a refusal if one of the sighted members reaches a quorum. That member may
// see others that the survivor does not.
func quorumBeside(
	ctx context.Context, ask *peer.Client, id cluster.ID, all []bootstrap.Sighting,
) string {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin)
	defer cancel()
	refusals := make([]string, len(all))
	var asking sync.WaitGroup
	for i, at := range all {
		if at.Err != nil || at.Cluster != id {
			continue
		}
		asking.Go(func() {
			// Each release answers this question only after a linearizable read.
			if _, err := ask.DowngradeEnabled(ctx, at.URL); err == nil {
				refusals[i] = at.Name + " still works with a quorum, so a recovery would make two " +
					"clusters. Repair the network between the members"
			}
		})
	}
	asking.Wait()
	return cmp.Or(refusals...)
}

// confirmsLeader reports whether a quorum follows the leader now. The members that this one reaches
// may be fewer, and a leader that was just lost is still known for a moment.
func (s *Server) confirmsLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin)
	defer cancel()
	return s.host.Leader() != 0 && s.host.Read(ctx) == nil
}
