package server

import (
	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/survey"
)

// queues returns the state of the queues in which clients take turns.
func (s *Server) queues() []fair.Queue {
	all := []fair.Queue{{Name: "writes", Stats: s.host.Turns()}}
	if s.rpc != nil {
		all = append(all, fair.Queue{Name: "reads", Stats: s.rpc.Processors().Stats()})
	}
	return all
}

func waitingReport(queues []fair.Queue) (all []survey.Waiting) {
	for _, q := range queues {
		for _, w := range q.Longest {
			x := survey.Waiting{Queue: q.Name, Client: address.Host(w.Connection),
				Connection: w.Connection, Calls: w.Calls, Seconds: w.Longest.Seconds()}
			if w.Client != x.Client {
				x.User = w.Client
			}
			all = append(all, x)
		}
	}
	return all
}
