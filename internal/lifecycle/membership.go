package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// witnessWithin is how long a start waits for silent members. The host asks them again before it
// takes their messages.
const witnessWithin = 500 * time.Millisecond

// ownPlace is what tells the cluster of a member from its clones, as of the start.
type ownPlace struct {
	urls    map[cluster.ID][]string // of all members
	history history.ID
}

func (p *Process) placeOf(found *datadir.Start, c *bootstrap.Cluster) ownPlace {
	urls := map[cluster.ID][]string{c.Me.ID: serverurl.Strings(p.Config.InitialAdvertisePeerURLs)}
	for _, m := range c.Members {
		urls[m.ID] = append(urls[m.ID], m.PeerURLs...)
	}
	return ownPlace{urls: urls, history: found.Holds.History.Name()}
}

// isClonedFor reports whether a witness is a stranger that has joined a clone. If the cluster was
// idle, the clone's log continues its own. The original would then count as an older copy, and the
// others would elect no leader without the clone's entries.
func (o ownPlace) isClonedFor(w *cluster.Witness) bool {
	theirs := w.Position().History
	switch {
	case w.InPlaceOf == 0, w.Run == nil, theirs == nil:
		return false
	case theirs.Kind != history.Forced, theirs.ID == o.history:
		return false
	}
	return slices.ContainsFunc(w.Run.Voters, func(m cluster.Member) bool {
		urls, listed := o.urls[m.ID]
		return listed && !cluster.ShareURL(m.PeerURLs, urls)
	})
}

// askWitness takes a witness of a clone for a silent one.
func (p *Process) askWitness(
	ctx context.Context, own ownPlace, of cluster.ID, m cluster.Member,
) (*cluster.Witness, error) {
	w, err := p.Others.Witness(ctx, of, m)
	if err == nil && own.isClonedFor(w) {
		return nil, errors.New("a member of a clone answers at its address")
	}
	return w, err
}

// hearWitnesses asks the other members what they remember of this one. It writes nothing.
func (p *Process) hearWitnesses(
	ctx context.Context, found *datadir.Start, c *bootstrap.Cluster,
) *cluster.Hearing {
	moves := p.Bootstrap.Moves(c.Me.ID, c.Members)
	own := p.placeOf(found, c)
	answers := askAll(ctx, witnessWithin, c.Members,
		func(ctx context.Context, m cluster.Member) *cluster.Witness {
			if m.ID == c.Me.ID {
				return nil
			}
			m.PeerURLs = slices.Concat(moves[m.ID], m.PeerURLs)
			w, _ := p.askWitness(ctx, own, c.ID, m) // a silent member is asked again later
			return w
		})
	me := cluster.Self{Log: logState(found.Log), Holds: found.Holds,
		Voters: cluster.Voters(c.Members)}
	hearing := &cluster.Hearing{}
	for _, w := range answers {
		if w != nil {
			hearing.Hear(me, w)
		}
	}
	return hearing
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

// Witnesses returns how the host asks other members, and stores their progress.
func (p *Process) Witnesses(start *Start) host.Witnesses {
	dir, of := p.Config.Dir(), start.Cluster.ID
	remembered, err := dir.PeerProgress(of)
	if err != nil {
		p.Log.Warn("ignoring the saved progress of the other members", "error", err.Error())
	}
	if start.OlderCopy { // the witness of the start may not answer again
		remembered = append(remembered, cluster.Progress{Member: start.Cluster.Me.ID})
	}
	return host.Witnesses{
		Ask: func(ctx context.Context, m cluster.Member) (*cluster.Witness, error) {
			return p.askWitness(ctx, start.place, of, m)
		},
		Save:       func(all []cluster.Progress) error { return dir.SavePeerProgress(of, all) },
		Remembered: remembered,
	}
}

// WithNextSteps adds the next steps, if err tells that the member cannot go on with its data.
func WithNextSteps(c *config.Config, err error) error {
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
	} else if errors.Is(err, ErrRemoved) {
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
