package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The labels of a data directory are the small files that a start reads before log and database:
// the format, and the name of the database in use.

// VerifyLabels returns an error unless the disk has the labels for the machine in use.
func (d *Databases) VerifyLabels(disk *vfs.UncachedReader, m *machine.Machine) error {
	var formats [][]byte
	for n := formatOf(m.View()); n <= Format; n++ {
		formats = append(formats, fmt.Appendln(nil, n))
	}
	return errors.Join(d.verifyLabel(disk, layout.FormatFile, formats...),
		d.verifyLabel(disk, layout.CurrentFile, currentContent(nameOf(m))), d.verifyOrigin())
}

func (d *Databases) verifyLabel(disk *vfs.UncachedReader, name string, right ...[]byte) error {
	f, err := disk.Open(d.fs, d.path(name))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // nothing was written
	content, err := io.ReadAll(io.NewSectionReader(f, 0, min(f.Size(), maxFormat)))
	if err != nil {
		return err
	}
	for _, one := range right {
		if bytes.Equal(content, one) {
			return nil
		}
	}
	return fmt.Errorf("%s has a wrong content", d.path(name))
}

// verifyOrigin reads the file that a start needs as long as the member lies beside its etcd.
func (d *Databases) verifyOrigin() error {
	if !d.dir.Taken {
		return nil
	}
	_, err := readOrigin(d.fs, d.dir.Home)
	return err
}

// RewriteLabels repairs what VerifyLabels has found. It must not run beside Use or RaiseFormat.
func (d *Databases) RewriteLabels(m *machine.Machine) error {
	format := fmt.Appendln(nil, formatOf(m.View()))
	return errors.Join(vfs.ReplaceFile(d.fs, d.path(layout.FormatFile), format), d.Use(m),
		d.verifyOrigin())
}

// formatOf returns the lowest format that a directory with a state may have.
func formatOf(v *machine.View) int { return max(rollbackFormat, int(v.Level())) }
