package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"filippo.io/age"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// This file lets the keys of the archive protect backups, too: see docs/format/backup.md. A backup
// is not compressed, so a reader decrypts the pages that it needs, and no copy lies on a disk.

// Encrypts is false for NoKey.
func (k Keys) Encrypts() bool { return k.first != nil }

// EncryptBackup returns the writer for a snapshot. Its Close completes the file. It needs Encrypts.
func (k Keys) EncryptBackup(w io.Writer) (io.WriteCloser, error) { return age.Encrypt(w, k.first) }

// OpenBackup opens a snapshot, with or without encryption. It reads the key file only for an
// encrypted one. Its name may be empty, or NoKey.
func OpenBackup(path, keyFile string) (*snapshot.File, error) {
	db, err := snapshot.OpenFile(vfs.OS(), path)
	if !errors.Is(err, snapshot.ErrEncrypted) {
		return db, err
	}
	keys, err := ReadKeys(cmp.Or(keyFile, NoKey))
	switch {
	case err != nil:
		return nil, err
	case !keys.Encrypts():
		return nil, fmt.Errorf("%s is encrypted: name the file with its key in --archive-key-file",
			path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if db, err = keys.openEncrypted(file); err != nil {
		_ = file.Close()
	}
	return db, err
}

// LineOfBackup returns where the data in a backup come from.
func LineOfBackup(path, keyFile string) (history.Line, error) {
	file, err := OpenBackup(path, keyFile)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return machine.LineOfBackup(file.Engine())
}

func (k Keys) openEncrypted(file *os.File) (*snapshot.File, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	plain, size, err := age.DecryptReaderAt(file, info.Size(), k.all...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return nil, fmt.Errorf("%w: no key in %s opens %s", ErrKey, k.file, file.Name())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name(), asDamage(err))
	}
	db, err := snapshot.OpenContent(file.Name(),
		decrypted{io.NewSectionReader(plain, 0, size), file}, size)
	if errors.Is(err, snapshot.ErrNotDatabase) { // as after "gzip | age"
		return nil, fmt.Errorf("decrypt the file with \"age -d -i KEYFILE\", because its content is "+
			"no snapshot: %v", err)
	}
	return db, err
}

// decrypted is the snapshot in an encrypted file.
type decrypted struct {
	plain io.ReaderAt
	io.Closer
}

func (d decrypted) ReadAt(p []byte, offset int64) (int, error) {
	n, err := d.plain.ReadAt(p, offset)
	switch {
	case n == len(p): // age reports the end with the last bytes, and a file does not
		return n, nil
	case errors.Is(err, io.EOF):
		return n, err
	}
	return n, asDamage(err)
}

// asDamage takes an error of age, for a key that fits. Only the disk can be another cause.
func asDamage(err error) error {
	if _, ofSystem := errors.AsType[*fs.PathError](err); ofSystem {
		return err
	}
	return fmt.Errorf("%w: it cannot be decrypted: %v", snapshot.ErrDamaged, err)
}
