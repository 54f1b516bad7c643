package datadir

import (
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/notes"
)

// The file with the notes of the member (docs/format/datadir.md).
const notesFile = "notes"

var notesForm = summed{"notes 1", "\n"}

type storedNotes struct {
	Cluster cluster.ID `json:"cluster"`
	notes.Notes
}

// Notes returns what SaveNotes has stored for a cluster, or nothing.
func (d Dir) Notes(of cluster.ID) (notes.Notes, error) {
	var stored storedNotes
	err := notesForm.readMember(d, notesFile, &stored)
	if err != nil || stored.Cluster != of {
		return notes.Notes{}, err
	}
	return stored.Notes, nil
}

// SaveNotes stores the notes of the member.
func (d Dir) SaveNotes(of cluster.ID, n notes.Notes) error {
	return notesForm.writeMember(d, notesFile, storedNotes{of, n})
}
