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
)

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
	if err := awaitRecovery(ctx, member, url, plan); err != nil {
		return fmt.Errorf("%s has not become the leader: %w. See its log", plan.Name, err)
	}
	next := `Add the others again with "cairn member add", each with an empty data directory.`
	if cfg.Autopilot.Enabled {
		next = "The others join by themselves when they run with empty data directories."
	}
	_, err = fmt.Fprintf(out, "%s leads the cluster. %s\n", plan.Name, next)
	return err
}

func askToRecover(
	ctx context.Context, member *peer.Client, url string, begin bool,
) (peer.Recovery, error) {
	plan, err := member.Recover(ctx, url, begin)
	if err != nil {
		return plan, fmt.Errorf("cannot ask the member at %s: %w.\nStart the member that has the "+
			"data, and give this command its --config-file, flags or variables. If that does not "+
			"help, see docs/guide/recovery.md", url, err)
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
