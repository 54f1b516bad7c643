package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// This file has both ends of "cairn recover". The recovery itself is a start with
// config.Env.Recovering, which does what --force-new-cluster does.

const (
	// planWithin covers the rounds in which planRecovery waits for silent members.
	planWithin = 4*bootstrap.AskWithin + sightWithin
	// recoverWithin covers the stop and the start of a member.
	recoverWithin = 10 * time.Minute
)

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
	r := peer.Recovery{Name: s.cfg.Name}
	var urls []string
	for _, m := range c.Members {
		if m.ID != c.Me.ID {
			r.Removes, urls = append(r.Removes, m), append(urls, m.PeerURLs...)
		}
	}
	survivors := sight(ctx, s.others, urls)
	switch {
	case v.Position().Index == 0:
		r.Refusal = "it has no data yet. Run the command on a member that has them"
		return r
	case len(r.Removes) == 0, s.confirmsLeader(ctx), c.CheckMajorityLost(ctx, s.others) != nil:
		r.Refusal = `the cluster has a quorum, and needs no recovery. If it does not work, run ` +
			`"cairn doctor"`
		return r
	}
	// All survivors choose the same one, or two commands at once would make two clusters.
	best := cluster.Presence{ID: c.Me.ID, Name: r.Name, Holds: v.Position()}
	for _, at := range survivors {
		if at.Err == nil && at.Cluster == c.ID && cmp.Or(cmp.Compare(best.Holds.Index,
			at.Holds.Index), cmp.Compare(at.Name, best.Name), cmp.Compare(at.ID, best.ID)) < 0 {
			best = at.Presence
		}
	}
	if best.Holds.Index > v.Position().Index {
		r.Refusal = best.Name + " has newer data. Run the command there"
	} else if best.ID != c.Me.ID {
		r.Refusal = best.Name + " has the same data, and only one survivor may recover. Run the " +
			"command there, or stop that member for good"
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

// confirmsLeader reports whether a quorum follows the leader now. The members that this one reaches
// may be fewer, and a leader that was just lost is still known for a moment.
func (s *Server) confirmsLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin)
	defer cancel()
	return s.host.Leader() != 0 && s.host.Read(ctx) == nil
}

// Recover makes the running member with these options the only one of its cluster, and waits until
// it leads. Without confirmed, it only says what it would do, and returns an error.
func Recover(ctx context.Context, cfg *config.Config, confirmed bool, out io.Writer) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	quiet := slog.New(slog.DiscardHandler)
	files, err := openSource(cfg, &cfg.PeerTLS, nil, "peer", quiet)
	if err != nil {
		return fmt.Errorf("TLS for members: %w", err)
	}
	keys, err := clustersecret.Open(cfg.ClusterSecretFile, cfg.ClusterSecret, quiet)
	if err != nil {
		return err
	}
	defer keys.Close()
	member, url := peer.NewClient(files.Client, keys, planWithin), cfg.InitialAdvertisePeerURLs[0]
	defer member.Close()
	plan, err := member.Recover(ctx, url.String(), confirmed)
	if err != nil {
		return fmt.Errorf("cannot ask the member at %s: %w.\nStart the member that has the data, "+
			"and give this command its --config-file, flags or variables. If that does not help, "+
			"see docs/guide/recovery.md", url.String(), err)
	}
	if plan.Refusal != "" {
		return fmt.Errorf("%s does not recover: %s", plan.Name, plan.Refusal)
	}
	var names []string
	for _, m := range plan.Removes {
		names = append(names, cmp.Or(m.Name, m.ID.String()))
	}
	slices.Sort(names)
	_, _ = fmt.Fprintf(out, "%s removes %s. Writes that only they have are lost.\n", plan.Name,
		strings.Join(names, ", "))
	if !confirmed {
		return errors.New("nothing was changed. If their data are gone for good, add --yes. If " +
			"they still run behind a broken network, there would be two clusters")
	}
	if err := awaitRecovery(ctx, member, url.String(), plan); err != nil {
		return fmt.Errorf("%s has not become the leader: %w. See its log", plan.Name, err)
	}
	next := `Add the others again with "cairn member add", each with an empty data directory.`
	if cfg.Autopilot.Enabled {
		next = "The others join by themselves when they run with empty data directories."
	}
	_, err = fmt.Fprintf(out, "%s leads the cluster. %s\n", plan.Name, next)
	return err
}

func awaitRecovery(ctx context.Context, member *peer.Client, url string, plan peer.Recovery) error {
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	for {
		p, err := member.Presence(ctx, url)
		if err == nil && p.LeadTerm != 0 && !slices.ContainsFunc(p.Members,
			func(m cluster.Member) bool {
				return slices.ContainsFunc(plan.Removes,
					func(old cluster.Member) bool { return old.ID == m.ID })
			}) {
			return nil
		}
		if err := clock.Sleep(ctx, askEvery); err != nil {
			return err
		}
	}
}
