package host

import (
	"github.com/cairn-kv/cairn/internal/state/notes"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Notebook keeps the notes of the replica across restarts. The zero value stores nothing.
type Notebook struct {
	// Save stores notes. Saved is what it has stored last.
	Save  func(notes.Notes) error
	Saved notes.Notes

	failing bool
}

// saveNotes belongs to the flusher, and then to Stop.
func (h *Host) saveNotes() {
	b, n := &h.cfg.Notebook, h.shared.Notes()
	n.CheckedAt = h.files.checkedAt.Load()
	if b.Save == nil || n.Equal(b.Saved) || h.View().Level() < wire.Level4 || h.Failed() != nil ||
		h.DataLoss() != nil {
		return
	}
	err := b.Save(n)
	if err == nil {
		b.Saved = n
	} else if !b.failing {
		h.cfg.Logger.Warn("failed to save the notes for automatic compaction and the alarm NOSPACE",
			"error", err.Error())
	}
	b.failing = err != nil
}
