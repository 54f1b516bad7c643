package server

import (
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/notes"
)

// notebook reads the notes of the last run. A member can do without them.
func (s *Server) notebook(of cluster.ID) host.Notebook {
	dir := s.cfg.Dir()
	saved, err := dir.Notes(of)
	if err != nil {
		s.log.Warn("ignoring the saved notes: the period of automatic compaction begins anew",
			"error", err.Error())
	}
	return host.Notebook{Saved: saved,
		Save: func(n notes.Notes) error { return dir.SaveNotes(of, n) }}
}
