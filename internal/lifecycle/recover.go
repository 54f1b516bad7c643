package lifecycle

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

// This file has the member's end of "cairn recover". The recovery itself is a start with
// config.Env.Recovering, which does what --force-new-cluster does.

// RecoverPage answers the command, and other survivors.
func (m *Member) RecoverPage() http.Handler {
	restart := m.Config.Env().Recover
	if restart == nil {
		return http.NotFoundHandler()
	}
	var yielded atomic.Bool
	// Members that this one does not know call it, but it has to listen for a while.
	allHaveCalled := time.Now().Add(3 * callEvery)
	return peer.RecoverHandler(func(ctx context.Context, q peer.RecoveryRequest) peer.Recovery {
		if m.Config.Autopilot.Enabled {
			_ = clock.Sleep(ctx, time.Until(allHaveCalled)) // the handler checks the context
		}
		r := m.planRecovery(ctx, q)
		// This comes last: a survivor is silent while it restarts, but it has told this one before.
		if yielded.Load() {
			r.Refusal = "another survivor has begun to recover. If it has failed, stop it for " +
				"good, restart this member, and run the command again"
		}
		return r
	}, func() {
		m.Log.Warn(`restarting as the only member, because of "cairn recover"`)
		restart()
	}, func() { yielded.Store(true) })
}

func (m *Member) planRecovery(ctx context.Context, q peer.RecoveryRequest) peer.Recovery {
	r := peer.Recovery{Name: m.Config.Name, Cluster: m.Host.ClusterID()}
	me, err := m.presence(ctx)
	r.Removes = slices.DeleteFunc(slices.Clone(me.Members),
		func(o cluster.Member) bool { return o.ID == me.ID })
	switch {
	case err != nil:
		r.Refusal = fmt.Sprintf("it cannot read its own state (%v)", err)
	case me.Holds.Index == 0:
		r.Refusal = "it has no data yet. Run the command on a member that has them"
	case len(r.Removes) == 0:
		r.Refusal = "it is the only member, and needs no recovery. If an earlier run has made it " +
			"so, only the last step is left.\n" + afterRecovery(m.Config)
	}
	if r.Refusal != "" {
		return r
	}
	own := m.Report()
	// A slow store must not stop a recovery.
	reading, cancel := context.WithTimeout(ctx, archiveEvery)
	defer cancel()
	own.Position, own.Last, own.ArchiveLead = &me.Holds, me.Last, m.readArchiveLead(reading)
	visits := peerSurveyor{m.Others, r.Cluster}.around(ctx, survey.Visit{
		Endpoint: m.Config.InitialAdvertisePeerURLs[0].String(), Report: own, Knows: me.Knows})
	visits[0].Quorum = m.confirmsLeader(ctx)
	verdict := survey.JudgeRecovery(visits)
	r.Refusal, r.Objections = recoveryRefusal(verdict, q.Overrule), verdict.Objections
	for _, v := range visits {
		if !q.Begin || r.Refusal != "" || v.Report == nil || v.Report.Member == own.Member {
			continue
		}
		if err := m.Others.AnnounceRecovery(ctx, v.Endpoint); err != nil {
			r.Refusal = fmt.Sprintf("it cannot tell the survivor %s (%v). Run the command again",
				v.Report.Name, err)
		}
	}
	return r
}

// recoveryRefusal returns "" if the recovery may go on.
func recoveryRefusal(verdict survey.Recovery, overrule bool) string {
	if verdict.Refusal != "" || overrule || len(verdict.Objections) == 0 {
		return verdict.Refusal
	}
	return strings.Join(verdict.Objections, ".\nAlso, ") +
		".\nTo recover from this member all the same, add --overrule"
}

// confirmsLeader reports whether a quorum follows the leader now. The members that this one reaches
// may be fewer, and a leader that was just lost is still known for a moment.
func (m *Member) confirmsLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin)
	defer cancel()
	return m.Host.Leader() != 0 && m.Host.Read(ctx) == nil
}
