package cairnctl

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/survey"
)

const reservesPoll = 200 * time.Millisecond

// AwaitReserves implements etcdctl.Advisor. It waits, because a member answers reads a moment
// before all others have heard of its start.
func (a *app) AwaitReserves(cmd *cobra.Command, cfg *client.Config) error {
	patience, cancel := a.Timed(cmd)
	defer cancel()
	for {
		missing := survey.MissingReserve(a.visitAll(cmd.Context(), cfg, cfg.Endpoints))
		if missing == "" {
			return cmd.Context().Err()
		}
		if clock.Sleep(patience, reservesPoll) != nil {
			return fmt.Errorf("unhealthy cluster: %s. Stop no member now, and run `cairn doctor`",
				missing)
		}
	}
}

// TellPromotion implements etcdctl.Advisor. Any etcd counts: it may lead when the learner has
// caught up, and it drops the wish for a promotion from a request and from a snapshot.
func (a *app) TellPromotion(cmd *cobra.Command, cfg *client.Config, learner uint64) {
	visits, _ := a.everyMember(cmd.Context(), cfg)
	isEtcd := func(v survey.Visit) bool { return v.Report != nil && v.Report.Server == survey.Etcd }
	if !slices.ContainsFunc(visits, isEtcd) {
		return
	}
	promote := []string{fmt.Sprintf("cairn member promote %x", learner)}
	a.completeCommands(cmd, visits, []doctor.Finding{{Commands: promote}})
	_, _ = fmt.Fprintf(a.Stderr, "This cluster has an etcd, which promotes no learner by itself. "+
		"If the new member has caught up and is still a learner, run:\n  %s\n", promote[0])
}
