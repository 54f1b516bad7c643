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

// quarantine reads whether the last run has found the data of the member to be wrong.
func (s *Server) quarantine(member cluster.ID) host.Quarantine {
	dir := s.cfg.Dir()
	saved, err := dir.Quarantined(member)
	if err != nil {
		s.log.Warn("this member serves only after a majority has confirmed its data",
			"error", err.Error())
	}
	return host.Quarantine{Saved: saved,
		Save: func(bad bool) error { return dir.SetQuarantined(member, bad) }}
}
