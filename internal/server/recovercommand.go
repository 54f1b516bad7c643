package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	// planWithin covers the rounds in which planRecovery waits for silent members.
	planWithin = 5*bootstrap.AskWithin + sightWithin
	// recoverWithin covers the stop and the start of a member.
	recoverWithin = 10 * time.Minute
	// tellEvery is how often the command says what it still waits for.
	tellEvery = 30 * time.Second
)

var errQuorumReturned = errors.New("the quorum has returned, so there is nothing to recover. " +
	`No member was removed. If the cluster does not work, run "cairn doctor"`)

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
	member := peer.NewClient(files.Client, keys, planWithin).Via(cfg.Env().Dial)
	defer member.Close()
	url := cfg.InitialAdvertisePeerURLs[0].String()
	plan, err := askToRecover(ctx, member, url, false)
	if err != nil {
		return err
	}
	unknown, err := lookAtRemoved(ctx, member, plan)
	if err == nil && confirmed {
		plan, err = askToRecover(ctx, member, url, true)
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "%s removes %s. Writes that only they have are lost.\n", plan.Name,
		namesOf(plan.Removes))
	if len(unknown) > 0 {
		_, _ = fmt.Fprintf(out, "Warning: nobody can tell whether these members have stopped: %s. "+
			"If they still run, two clusters take writes. Turn their machines off.\n",
			namesOf(unknown))
	}
	if !confirmed {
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
	ctx context.Context, member *peer.Client, url string, begin bool,
) (peer.Recovery, error) {
	plan, err := member.Recover(ctx, url, begin)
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

// lookAtRemoved asks the other members from here. The chart runs this command in a pod of its own,
// which may reach members that the survivor does not. It returns those that neither respond nor
// refuse the connection: a dead machine and a broken network look alike.
func lookAtRemoved(
	ctx context.Context, ask *peer.Client, plan peer.Recovery,
) (unknown []cluster.Member, _ error) {
	var urls []string
	for _, m := range plan.Removes {
		urls = append(urls, m.PeerURLs...)
	}
	all := sight(ctx, ask, urls)
	if why := quorumBeside(ctx, ask, plan.Cluster, all); why != "" {
		return nil, fmt.Errorf("%s does not recover: %s", plan.Name, why)
	}
	return slices.DeleteFunc(slices.Clone(plan.Removes), func(m cluster.Member) bool {
		return slices.ContainsFunc(all, func(at bootstrap.Sighting) bool {
			return slices.Contains(m.PeerURLs, at.URL) &&
				(at.Err == nil || errors.Is(at.Err, syscall.ECONNREFUSED))
		})
	}), nil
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
		quorum = old && quorumBeside(ctx, member, plan.Cluster,
			[]bootstrap.Sighting{{URL: url, Presence: p}}) != ""
		if time.Since(told) >= tellEvery {
			told = time.Now()
			_, _ = fmt.Fprintf(out, "Still waiting: %s %s.\n", plan.Name, why)
		}
		if err := clock.Sleep(ctx, askEvery); err != nil {
			return err
		}
	}
}
