package server

import (
	"context"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// moveCheckEvery is the time between two checks of a member's own peer URLs.
const moveCheckEvery = 5 * time.Second

// watchAddress finds out whether this member has moved, until the list of members has its URLs.
func (s *Server) watchAddress() {
	own := slices.Sorted(slices.Values(serverurl.Strings(s.cfg.InitialAdvertisePeerURLs)))
	if slices.Equal(own, serverurl.Strings(config.Default().InitialAdvertisePeerURLs)) {
		return // later starts need not have the option
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.closers.push(cancel)
	s.background.Go(func() {
		for listed := s.listedURLs(); listed != nil && !slices.Equal(listed, own); {
			s.checkAddress(ctx, &doctor.Move{Listed: listed, Actual: own})
			if clock.Sleep(ctx, moveCheckEvery) != nil {
				return
			}
			listed = s.listedURLs()
		}
	})
}

// checkAddress calls this member at both addresses. Different texts prove nothing: the option may
// be outdated, or have another name of the same host.
func (s *Server) checkAddress(ctx context.Context, move *doctor.Move) {
	me := s.host.MemberID()
	answers := func(urls []string) bool {
		w, err := s.others.Witness(ctx, s.host.ClusterID(), cluster.Member{ID: me, PeerURLs: urls})
		return err == nil && w.InPlaceOf == 0
	}
	if answers(move.Listed) || !answers(move.Actual) {
		s.move.Store(nil)
	} else if s.move.Swap(move) == nil {
		s.log.Warn("this member has moved: update its peer URLs in the list of members",
			"listed", move.Listed, "actual", move.Actual,
			"command", move.Command(me.String())+" --endpoints "+
				words.ShellWord(s.cfg.AdvertiseClientURLs[0].String()))
	}
}

func (s *Server) listedURLs() []string {
	me, _ := s.host.View().Cluster.Member(s.host.MemberID())
	return slices.Sorted(slices.Values(me.PeerURLs))
}

// openMove returns the move of this member, unless the list of members has changed since.
func (s *Server) openMove() *doctor.Move {
	if move := s.move.Load(); move != nil && slices.Equal(move.Listed, s.listedURLs()) {
		return move
	}
	return nil
}
