package datadir

import (
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// commit gives the directory its final name. Only then is there a member.
func (t *takeover) commit() error {
	if err := t.writeLog(); err != nil {
		return err
	}
	o := origin{Schema: t.schema, Applied: t.state.applied, Change: t.etcd.db.Change()}
	if err := writeOrigin(t.fs, t.tmp(), o); err != nil {
		return err
	}
	if t.inPlace {
		return t.getReady()
	}
	if err := t.dir.guard(); err != nil {
		return err
	}
	if err := t.dir.retire(); err != nil {
		return err
	}
	if t.dir.WALPath != "" {
		// A log in this place may belong to a member/ that the operator has moved away.
		if err := moveAside(t.fs, t.outside(""), t.outside(layout.OldSuffix)); err != nil {
			return err
		}
		if err := vfs.Rename(t.fs, t.outside(layout.TmpSuffix), t.outside("")); err != nil {
			return err
		}
	}
	return vfs.Rename(t.fs, t.tmp(), filepath.Join(t.dir.Path, layout.TakenDir))
}

// outside is the directory of a new log that stays in the directory of the etcd's log.
func (t *takeover) outside(suffix string) string {
	return filepath.Join(t.dir.etcdLog(), layout.TakenDir+suffix)
}

// retire moves a member in layout.TakenDir away, because the operator has chosen Again.
func (d Dir) retire() error {
	dir := filepath.Join(d.Path, layout.TakenDir)
	return moveAside(d.fs(), dir, dir+layout.OldSuffix)
}
