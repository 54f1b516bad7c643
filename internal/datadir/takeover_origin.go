package datadir

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// origin is the content of layout.OriginFile.
type origin struct {
	// Schema is the version of the etcd's database, as etcd names it.
	Schema string `json:"schema"`
	// Applied is the last entry whose effect is in the converted database.
	Applied uint64 `json:"applied"`
	// Change is the number of the last change of the etcd's database file. An etcd that starts on
	// the file raises it, and so do tools.
	Change uint64 `json:"change"`
}

// acceptChanges notes that the operator has chosen Keep for the etcd's data as they are now.
func (e *Etcd) acceptChanges() error {
	d := e.dir
	o, err := readOrigin(d.fs(), d.Home)
	if err != nil {
		return err
	}
	o.Applied, o.Change = e.applied(), e.db.Change()
	if e.unread != nil {
		return e.unread
	}
	return writeOrigin(d.fs(), d.Home, o)
}

func readOrigin(fs vfs.FS, dir string) (o origin, err error) {
	path := filepath.Join(dir, layout.OriginFile)
	b, err := vfs.ReadFile(fs, path, maxOrigin)
	if err != nil {
		return o, err
	}
	if err := json.Unmarshal(b, &o); err != nil {
		return o, fmt.Errorf("cairn: %s: %w", path, err)
	}
	return o, nil
}

func writeOrigin(fs vfs.FS, dir string, o origin) error {
	b, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fs, filepath.Join(dir, layout.OriginFile), append(b, '\n'))
}
