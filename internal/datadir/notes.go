package datadir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/notes"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The file with the notes of the member (docs/format/datadir.md).
const (
	notesFile = "notes"
	maxNotes  = 1 << 20 // bytes
)

type storedNotes struct {
	Cluster cluster.ID `json:"cluster"`
	notes.Notes
}

func notesHead(body []byte) string {
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf("cairn notes 1 %08x", sum)
}

// Notes returns what SaveNotes has stored for a cluster, or nothing.
func (d Dir) Notes(of cluster.ID) (none notes.Notes, _ error) {
	path := filepath.Join(d.member(), notesFile)
	b, err := vfs.ReadFile(d.fs(), path, maxNotes)
	if vfs.IsNotExist(err) {
		return none, nil
	}
	if err != nil {
		return none, err
	}
	var stored storedNotes
	head, body, _ := bytes.Cut(b, []byte("\n"))
	if string(head) != notesHead(body) || json.Unmarshal(body, &stored) != nil {
		return none, fmt.Errorf("cairn: %s is damaged, or has an unknown version", path)
	}
	if stored.Cluster != of {
		return none, nil
	}
	return stored.Notes, nil
}

// SaveNotes stores the notes of the member.
func (d Dir) SaveNotes(of cluster.ID, n notes.Notes) error {
	body, err := json.Marshal(storedNotes{of, n})
	if err != nil {
		return err
	}
	body = append(body, '\n')
	return d.putMemberFile(notesFile, notesHead(body)+"\n"+string(body))
}
