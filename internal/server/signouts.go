package server

import (
	"context"
	"errors"
	"sync"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

var errLearnerWaits = errors.New("a learner writes no sign-outs")

// keepSignOutsSaved keeps a JWT ended after a restart of all members.
func keepSignOutsSaved(tokens token.Provider) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var saver sync.WaitGroup
	saver.Go(func() { token.SignOutsOf(tokens).KeepSaved(ctx) })
	return func() {
		cancel()
		saver.Wait()
	}
}

// repeatSignOuts keeps a token ended at a member that has restarted, or has got a snapshot.
// It returns when ctx ends.
func repeatSignOuts(ctx context.Context, tokens token.Provider, h *host.Host) {
	signOuts := token.SignOutsOf(tokens)
	if signOuts == nil {
		return
	}
	signOuts.Run(ctx, func(text string) error {
		v := h.View()
		if !v.Auth.Enabled {
			return nil
		}
		// It may be a trial beside etcd, which warns of each such entry.
		if me, _ := v.Cluster.Member(h.MemberID()); me.IsLearner {
			return errLearnerWaits
		}
		_, err := h.ProposeMessage(ctx, wire.KindAuthenticate, machine.SignOut(text))
		return err
	})
}
