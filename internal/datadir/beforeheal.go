package datadir

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// SaveBeforeHeal writes a backup of a state onto the disk of the data, and returns its path. It
// never replaces an earlier one.
func (d Scanned) SaveBeforeHeal(
	ctx context.Context, records engine.View, v *machine.View, size int64,
) (string, error) {
	dir, p := d.Path, d.probe()
	if p.KeepsName(d.Home) {
		dir = d.Home
	}
	fs, path := d.fs(), filepath.Join(dir, fmt.Sprintf("%s-%d.db", layout.BeforeHeal, v.Applied))
	if p.Exists(path) || p.Err() != nil {
		return path, p.Err()
	}
	image, err := snapshot.Plan(ctx, records, snapshot.Options{All: true, Replace: v.ForBackup()})
	if err == nil {
		// The heal needs size again. Unlike the database, the backup is not compressed.
		err = checkSpace(fs, dir, image.Size()+size)
	}
	if err != nil {
		return "", err
	}
	tmp := filepath.Join(dir, layout.BeforeHeal+layout.TmpSuffix)
	f, err := fs.Create(tmp, vfs.Unspecified)
	if err != nil {
		return "", err
	}
	f = vfs.Bulk(f, nil)
	sum := sha256.New()
	if _, err = image.WriteTo(io.MultiWriter(sum, f)); err == nil {
		_, err = f.Write(sum.Sum(nil))
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = fs.Rename(tmp, path)
	}
	if err != nil {
		return "", errors.Join(err, fs.Remove(tmp))
	}
	return path, vfs.SyncDir(fs, dir)
}
