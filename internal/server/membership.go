package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// witnessWithin is how long a start waits for silent members. The host asks them again before it
// takes their messages.
const witnessWithin = 500 * time.Millisecond

// checkMembership returns an error if the member must not start with this log. It writes nothing.
func (s *Server) checkMembership(
	ctx context.Context, rec *wal.Recovered, applied *cluster.View,
) error {
	members, err := datadir.LastMembers(rec, applied)
	if err != nil {
		return err
	}
	c := bootstrap.Cluster{
		ID:      cluster.ID(rec.Metadata.ClusterID),
		Me:      cluster.Member{ID: cluster.ID(rec.Metadata.NodeID)},
		Members: members,
	}
	if s.forcesNewCluster() {
		return c.CheckMajorityLost(ctx, s.others)
	}
	ctx, cancel := context.WithTimeout(ctx, witnessWithin)
	defer cancel()
	var asking errgroup.Group
	for _, m := range members {
		if m.ID == c.Me.ID {
			continue
		}
		asking.Go(func() error {
			if w, err := s.others.Witness(ctx, c.ID, m); err == nil {
				if loss := logState(rec).Check(w); loss != nil {
					return loss
				}
			}
			return nil
		})
	}
	return asking.Wait()
}

func logState(rec *wal.Recovered) cluster.LogState {
	l := cluster.LogState{Member: cluster.ID(rec.Metadata.NodeID), Term: rec.HardState.GetTerm(),
		Vote:      cluster.ID(rec.HardState.GetVote()),
		LastIndex: rec.Start.Index, LastTerm: rec.Start.Term}
	if n := len(rec.Entries); n > 0 {
		l.LastIndex, l.LastTerm = rec.Entries[n-1].GetIndex(), rec.Entries[n-1].GetTerm()
	}
	return l
}

// witnesses returns how the host asks other members, and stores their progress.
func (s *Server) witnesses(of cluster.ID) host.Witnesses {
	dir := s.cfg.Dir()
	remembered, err := dir.PeerProgress(of)
	if err != nil {
		s.log.Warn("ignoring the saved progress of the other members", "error", err.Error())
	}
	return host.Witnesses{
		Ask: func(ctx context.Context, m cluster.Member) (*cluster.Witness, error) {
			return s.others.Witness(ctx, of, m)
		},
		Save:       func(all []cluster.Progress) error { return dir.SavePeerProgress(of, all) },
		Remembered: remembered,
	}
}

// withReplacement adds the steps that replace the member, if err tells that it has lost data.
func withReplacement(c *config.Config, err error) error {
	loss, ok := errors.AsType[*cluster.DataLossError](err)
	if !ok {
		return err
	}
	dirs := c.DataDir
	if c.WALDir != "" {
		dirs += " and " + c.WALDir
	}
	all := "If you restore all members, stop all old ones first."
	if loss.OlderCopy() {
		all = "If you have put all members back from copies, stop them, and delete the file " +
			"member/progress of each. If you have restored the cluster without member " +
			loss.Witness.String() + ", that one has the outdated data: keep this member, and " +
			"stop and replace that one."
	}
	return fmt.Errorf("%w.\nIt must not vote again, or acknowledged writes could be lost. "+
		"Replace it while the other members run:\n\n"+
		"    cairn ctl --endpoints OTHER-MEMBER member replace %s %s --peer-urls %s\n\n"+
		"Then empty %s, and start with the settings that the command prints "+
		"(--initial-cluster-state=existing).\n%s\nIf the others have no majority, see "+
		"\"Most members are lost\" in docs/guide/cluster.md", err, loss.Has.Member, c.Name,
		strings.Join(serverurl.Strings(c.InitialAdvertisePeerURLs), ","), dirs, all)
}

// forcesNewCluster reports whether this start has to remove all other members.
func (s *Server) forcesNewCluster() bool {
	if s.cfg.ForceNewClusterOnce && s.cfg.Dir().Forced() {
		return false
	}
	return s.cfg.ForceNewCluster
}

// forceNewCluster removes all other members if the options ask for it. It notes the option
// afterwards: if a crash comes in between, the member is alone, and a repetition does no harm.
func (s *Server) forceNewCluster(d *memberData, first bool) error {
	switch {
	case !first && s.forcesNewCluster():
		s.log.Warn("forcing a new cluster of this member alone: " +
			"all other members are removed from it")
		if err := datadir.StandAlone(d.log, d.recovered, d.machine.View().Cluster); err != nil {
			return err
		}
	case !first && s.cfg.ForceNewCluster:
		s.log.Warn("ignoring force-new-cluster, because the last start had it, too: remove it " +
			"from the file or the environment. It acts again after one start without it")
	}
	return s.cfg.Dir().SetForced(s.cfg.ForceNewCluster)
}
