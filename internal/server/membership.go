package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/words"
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
func (s *Server) checkMembership(ctx context.Context, start *datadir.Start) error {
	rec := start.Log
	members, err := datadir.LastMembers(rec, start.Cluster)
	if err != nil {
		return err
	}
	c := bootstrap.Cluster{
		ID:      cluster.ID(rec.Metadata.ClusterID),
		Me:      cluster.Member{ID: cluster.ID(rec.Metadata.NodeID)},
		Members: members,
	}
	// For "cairn recover", this is false until the next step: a removal may have come in between.
	if !s.forcesNewCluster() {
		if err := checkRemoval(start); err != nil {
			return err
		}
	}
	if s.cfg.Env().Recovering {
		if s.recovers = c.CheckMajorityLost(ctx, s.others) == nil; s.recovers {
			return nil
		}
		s.log.Warn("the cluster has a quorum again: starting without a recovery")
	} else if s.forcesNewCluster() {
		return c.CheckMajorityLost(ctx, s.others)
	}
	if err := s.checkPeersCanPass(len(cluster.Voters(members))); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, witnessWithin)
	defer cancel()
	answers := make([]*cluster.Witness, len(members))
	var asking sync.WaitGroup
	moves := new(s.bootstrapOptions()).Moves(c.Me.ID, members)
	for i, m := range members {
		m.PeerURLs = slices.Concat(moves[m.ID], m.PeerURLs)
		if m.ID != c.Me.ID {
			asking.Go(func() { answers[i], _ = s.others.Witness(ctx, c.ID, m) })
		}
	}
	asking.Wait()
	me := cluster.Self{Log: logState(rec), Holds: start.Holds, Voters: cluster.Voters(members)}
	var hearing cluster.Hearing
	for _, w := range answers {
		if w != nil {
			hearing.Hear(me, w)
		}
	}
	if hearing.Older {
		s.olderCopy = c.Me.ID
	}
	return hearing.Refusal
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
	if s.olderCopy != 0 { // the witness of the start may not answer again
		remembered = append(remembered, cluster.Progress{Member: s.olderCopy})
	}
	return host.Witnesses{
		Ask: func(ctx context.Context, m cluster.Member) (*cluster.Witness, error) {
			return s.others.Witness(ctx, of, m)
		},
		Save:       func(all []cluster.Progress) error { return dir.SavePeerProgress(of, all) },
		Remembered: remembered,
	}
}

// withReplacement adds the next steps, if err tells that the member cannot go on with its data.
func withReplacement(c *config.Config, err error) error {
	var id, why, otherwise string
	if _, ok := errors.AsType[*cluster.OtherHistoryError](err); ok {
		id = words.ShellWord(c.Name) // the other history may know it by another ID
		why = "It keeps its files. They may be the only copy of these data. If the quorum has " +
			"the right data, replace this member"
		otherwise = "If this member has the right data, stop the others, and see \"Members have " +
			"different histories\" in docs/guide/recovery.md"
	} else if loss, ok := errors.AsType[*cluster.DataLossError](err); ok {
		id = loss.Has.Member.String()
		why = "It must not vote again, or acknowledged writes could be lost. Replace it"
		otherwise = "If you restore all members, stop all old ones first. If you put all members " +
			"back from copies, or the others have no quorum, do not replace it: see \"A member " +
			"has lost data\" in docs/guide/recovery.md"
	} else if errors.Is(err, admin.ErrRemoved) {
		return fmt.Errorf("%w.\n%s", err, AfterRemoval(c))
	} else {
		return err
	}
	dirs := dirsOf(c)
	if c.Autopilot.Enabled {
		return fmt.Errorf("%w.\n%s: move the files in %s to a safe place, and start it again "+
			"while the other members run.\n%s", err, why, dirs, otherwise)
	}
	urls := strings.Join(serverurl.Strings(c.InitialAdvertisePeerURLs), ",")
	return fmt.Errorf("%w.\n%s while the other members run:\n\n"+
		"    cairn ctl --endpoints OTHER-MEMBER member replace %s %s --peer-urls %s\n\n"+
		"Then move the files in %s to a safe place, and start with the settings that the command "+
		"prints (--initial-cluster-state=existing).\n%s",
		err, why, id, words.ShellWord(c.Name), words.ShellWord(urls), dirs, otherwise)
}

// forcesNewCluster reports whether this start has to remove all other members.
func (s *Server) forcesNewCluster() bool {
	if s.cfg.Env().Recovering {
		return s.recovers
	}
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
		v := d.machine.View()
		if err := s.noteDropped(d); err != nil {
			return err
		}
		if err := datadir.StandAlone(d.log, d.recovered, v.Cluster, v.Position()); err != nil {
			return err
		}
	case !first && s.cfg.ForceNewCluster:
		s.log.Warn("ignoring force-new-cluster, because the last start had it, too: remove it " +
			"from the file or the environment. It acts again after one start without it")
	}
	// A removal that has not stopped this start is overruled, or is that of other data.
	if err := s.cfg.Dir().ClearRemoval(); err != nil {
		return err
	}
	return s.cfg.Dir().SetForced(s.cfg.ForceNewCluster)
}

// noteDropped stores the addresses of all members before a forced recovery removes them.
func (s *Server) noteDropped(d *memberData) error {
	members, err := datadir.LastMembers(d.recovered, d.machine.View().Cluster)
	if err != nil || !s.cfg.Autopilot.Enabled {
		return err
	}
	s.dropped, _ = s.cfg.Dir().Dropped() // a damaged file must not stop a recovery
	for _, m := range members {
		if uint64(m.ID) != d.recovered.Metadata.NodeID {
			s.dropped = append(s.dropped, m.PeerURLs...)
		}
	}
	return s.cfg.Dir().SaveDropped(s.dropped)
}
