package server

import (
	"context"
	"errors"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

var errLearnerWaits = errors.New("a learner writes no sign-outs")

// repeatSignOuts keeps a token ended at a member that has restarted, or has got a snapshot.
func (s *Server) repeatSignOuts() {
	signOuts := token.SignOutsOf(s.tokens)
	if signOuts == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	announce := func(text string) error {
		v := s.host.View()
		if !v.Auth.Enabled {
			return nil
		}
		// It may be a trial beside etcd, which warns of each such entry.
		if me, _ := v.Cluster.Member(s.host.MemberID()); me.IsLearner {
			return errLearnerWaits
		}
		_, err := s.host.ProposeMessage(ctx, wire.KindAuthenticate, machine.SignOut(text))
		return err
	}
	s.background.Go(func() { signOuts.Run(ctx, announce) })
	s.closers.push(cancel)
}
