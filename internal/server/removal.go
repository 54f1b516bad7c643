package server

import (
	"context"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The log of a member that was removed in its absence does not have the removal. Without a record,
// such members would elect a leader whenever nobody is there to refuse them.

// saveRemoval stores the removal, if the member has departed because of one.
func (s *Server) saveRemoval() {
	select {
	case <-s.host.Departed():
	default:
		return
	}
	if s.host.DataLoss() != nil {
		return
	}
	r := datadir.Removal{Member: s.host.MemberID(), History: s.host.View().History.Name()}
	if err := s.cfg.Dir().SaveRemoval(r); err != nil {
		s.log.Error("cannot store the removal: do not start this member on these files again, or "+
			"removed members could form a second cluster", "error", err.Error())
	}
}

// askCallers lets a member learn of its removal from those that have joined since, because all that
// it knows may be down or removed, too. They call it: see callOutsiders.
func (s *Server) askCallers(ctx context.Context) {
	for clock.Sleep(ctx, clock.UntilNext(callEvery)) == nil {
		v, missesPeer := s.host.View(), false
		for _, p := range s.peers.Peers() {
			missesPeer = missesPeer || !p.Temporary && !p.Active
		}
		// Without a history, a restored cluster could not tell itself from the old one.
		if !missesPeer || v.History.Name() == 0 || len(s.peerRisks()) > 0 {
			continue
		}
		isMe := func(m cluster.Member) bool { return m.ID == s.host.MemberID() }
		for _, at := range sight(ctx, s.others, s.callers.recent()) {
			if at.Err == nil && at.Cluster == s.host.ClusterID() &&
				!slices.ContainsFunc(at.Members, isMe) {
				s.peers.AskIfRemoved(ctx, s.others, at.URL)
			}
		}
	}
}

// checkRemoval returns an error if the member has stored its removal, or may have.
func checkRemoval(start *datadir.Start) error {
	dir := start.Dir()
	r, err := dir.Removal()
	if err != nil {
		return fmt.Errorf("cannot tell whether the member was removed from the cluster: %w. If "+
			"\"cairn member list\" still has its ID, delete %s", err, dir.RemovalPath())
	}
	if r.Covers(cluster.ID(start.Log.Metadata.NodeID), start.Holds.History.Name()) {
		return admin.ErrRemoved
	}
	return nil
}

// AfterRemoval returns the next steps for a removed member. It does not learn who has removed it.
func AfterRemoval(c *config.Config) string {
	rejoin := fmt.Sprintf("To let it join again, move the files in %s to a safe place, run "+
		"\"cairn member add\", and start it with the printed settings", dirsOf(c))
	if c.Autopilot.Enabled {
		rejoin = fmt.Sprintf("If it was silent, a spare may have taken its place. To let it join "+
			"again, or wait as a spare, move the files in %s to a safe place, and start it again",
			dirsOf(c))
	}
	return rejoin + ". Otherwise stop it for good. If a recovery has removed it, its files may " +
		"be the only copy of some writes: see \"A member was removed\" in docs/guide/recovery.md"
}

func dirsOf(c *config.Config) string {
	if c.WALDir == "" {
		return c.DataDir
	}
	return c.DataDir + " and " + c.WALDir
}
