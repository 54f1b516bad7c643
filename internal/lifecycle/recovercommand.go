package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	// PlanWithin covers the archive, and the rounds in which a survey waits for silent members.
	PlanWithin = time.Minute
	// recoverWithin covers the stop and the start of a member.
	recoverWithin = 10 * time.Minute
	// tellEvery is how often the command says what it still waits for.
	tellEvery = 30 * time.Second
)

var errQuorumReturned = errors.New("the quorum has returned, so there is nothing to recover. " +
	`No member was removed. If the cluster does not work, run "cairn doctor"`)

// Consent has the flags of "cairn recover".
type Consent struct {
	Yes      bool // the data of the silent members are gone for good
	Overrule bool // the objections of survey.Recovery are only warnings
}

// RunRecover makes the running member with these options the only one of its cluster, and waits
// until it leads. Without Yes, it only says what it would do, and returns an error.
func RunRecover(
	ctx context.Context, member *peer.Client, cfg *config.Config, consent Consent, out io.Writer,
) error {
	url := cfg.InitialAdvertisePeerURLs[0].String()
	q := peer.RecoveryRequest{Overrule: consent.Overrule}
	plan, err := askToRecover(ctx, member, url, q)
	if err != nil {
		return err
	}
	verdict, err := judgeFromHere(ctx, member, url, plan, consent.Overrule)
	if err == nil && consent.Yes {
		q.Begin = true
		plan, err = askToRecover(ctx, member, url, q)
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "%s removes %s. Writes that only they have are lost.\n", plan.Name,
		namesOf(plan.Removes))
	overruled := slices.Sorted(slices.Values(slices.Concat(plan.Objections, verdict.Objections)))
	for _, text := range slices.Compact(overruled) {
		_, _ = fmt.Fprintf(out, "Overruled: %s.\n", text)
	}
	for _, text := range verdict.Warnings {
		_, _ = fmt.Fprintf(out, "Warning: %s.\n", text)
	}
	if !consent.Yes {
		return errors.New("nothing was changed. If their data are gone for good, add --yes. If " +
			"they still run behind a broken network, there would be two clusters")
	}
	_, _ = fmt.Fprintf(out, "Waiting until %s has restarted. It goes on if you stop this "+
		"command.\n", plan.Name)
	if err := awaitRecovery(ctx, member, url, plan, out); errors.Is(err, errQuorumReturned) {
		return err
	} else if err != nil {
		return fmt.Errorf("%s has not become the leader: %w. See its log", plan.Name, err)
	}
	_, err = fmt.Fprintf(out, "%s leads the cluster. %s\n", plan.Name, afterRecovery(cfg))
	return err
}

// afterRecovery says how the removed members come back.
func afterRecovery(cfg *config.Config) string {
	if cfg.Autopilot.Enabled {
		return "The others join by themselves when they run with empty data directories."
	}
	return `Add the others again with "cairn member add NAME --peer-urls URL --auto-promote". ` +
		"Start each with the printed settings, and an empty data directory."
}

func askToRecover(
	ctx context.Context, member *peer.Client, url string, q peer.RecoveryRequest,
) (peer.Recovery, error) {
	plan, err := member.Recover(ctx, url, q)
	if err != nil {
		return plan, fmt.Errorf("cannot ask the member at %s: %w.\nStart the member that has the "+
			"data, and give this command its --config-file, flags or variables. If that does not "+
			"help, see docs/guide/recovery.md.\nAfter an interrupted run, the member may still "+
			"restart: run the command again", url, err)
	}
	if plan.Refusal != "" {
		return plan, fmt.Errorf("%s does not recover: %s", plan.Name, plan.Refusal)
	}
	return plan, nil
}

// judgeFromHere repeats the survey of the member. The chart runs this command in a pod of its own,
// which may reach members that the survivor does not. The survivor may also run an earlier release.
func judgeFromHere(
	ctx context.Context, ask *peer.Client, url string, plan peer.Recovery, overrule bool,
) (verdict survey.Recovery, _ error) {
	surveyor := peerSurveyor{ask, plan.Cluster}
	survivor := surveyor.visit(ctx, url, PlanWithin)
	if survivor.Report == nil || survivor.Report.Position == nil {
		return verdict, fmt.Errorf("%s does not tell its state now. Run the command again", plan.Name)
	}
	verdict = survey.JudgeRecovery(surveyor.around(ctx, survivor))
	if why := recoveryRefusal(verdict, overrule); why != "" {
		return verdict, fmt.Errorf("%s does not recover: %s", plan.Name, why)
	}
	return verdict, nil
}

func namesOf(members []cluster.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, cmp.Or(m.Name, m.ID.String()))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// awaitRecovery returns errQuorumReturned if the member works with the old members again: its
// start then removes nobody.
func awaitRecovery(
	ctx context.Context, member *peer.Client, url string, plan peer.Recovery, out io.Writer,
) error {
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	quorum, told := false, time.Now()
	for {
		p, err := member.Presence(ctx, url)
		old := slices.ContainsFunc(p.Members, func(m cluster.Member) bool {
			return slices.ContainsFunc(plan.Removes,
				func(old cluster.Member) bool { return old.ID == m.ID })
		})
		var why string
		switch {
		case err != nil:
			why = fmt.Sprintf("does not respond yet (%v)", err)
		case old && quorum: // this list is newer than the read, so no removal waits in the log
			return errQuorumReturned
		case old:
			why = "still has the old members, and no quorum"
		case p.LeadTerm == 0:
			why = "has removed the others, and does not lead yet"
		default:
			return nil
		}
		quorum = old && hasQuorum(ctx, member, url)
		if time.Since(told) >= tellEvery {
			told = time.Now()
			_, _ = fmt.Fprintf(out, "Still waiting: %s %s.\n", plan.Name, why)
		}
		if err := clock.Sleep(ctx, askEvery); err != nil {
			return err
		}
	}
}
