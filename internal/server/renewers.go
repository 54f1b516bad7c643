package server

import (
	"context"

	"github.com/cairn-kv/cairn/internal/api/access/renewers"
)

// keepRenewers lets clients that only renew leases go on with the tokens of the last run. The
// member has caught up, and serves no client yet.
func (s *Server) keepRenewers() {
	table := s.users.Renewers
	if table == nil {
		return
	}
	saved, err := s.dir.Renewers()
	if err != nil {
		s.log.Warn("ignoring which tokens have renewed leases: their clients must log in again",
			"error", err.Error())
	}
	keeper := &renewers.Keeper{Table: table, Member: s.host, Save: s.dir.SaveRenewers,
		Logger: s.log}
	keeper.Open(saved)
	ctx, cancel := context.WithCancel(context.Background())
	s.background.Go(func() { keeper.Run(ctx) })
	s.closers.push(keeper.Close)
	s.closers.push(cancel)
}
