package server

import (
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/fair"
)

// queues returns the state of the queues in which clients take turns.
func (s *Server) queues() []fair.Queue {
	all := []fair.Queue{{Name: "writes", Stats: s.host.Turns()}}
	if s.rpc != nil {
		all = append(all, fair.Queue{Name: "reads", Stats: s.rpc.Processors().Stats()})
	}
	return all
}

func (s *Server) waitingReport() (all []doctor.Waiting) {
	for _, q := range s.queues() {
		for _, w := range q.Longest {
			all = append(all, doctor.Waiting{Queue: q.Name, Client: w.Client,
				Connection: w.Connection, Calls: w.Calls, Seconds: w.Longest.Seconds()})
		}
	}
	return all
}
