package cairnctl

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/archive"
)

func TestOnlyTheOperatorTurnsTheEncryptionOfBackupsOff(t *testing.T) {
	b := &backups{dir: t.TempDir()}
	encrypterAfter := func(name string) error {
		require.NoError(t, os.WriteFile(filepath.Join(b.dir, name), nil, 0o600))
		encrypt, err := b.encrypter()
		require.Nil(t, encrypt)
		return err
	}
	require.NoError(t, encrypterAfter("backup-20270101T000000Z.db"))
	require.ErrorContains(t, encrypterAfter("backup-20270102T000000Z.db.age"), "is encrypted")

	b.keyFile = filepath.Join(b.dir, "lost.key")
	require.ErrorIs(t, encrypterAfter("backup-20270103T000000Z.db.age"), fs.ErrNotExist)
	b.keyFile = filepath.Join(b.dir, "empty.key")
	require.ErrorContains(t, encrypterAfter("empty.key"), "has no key")

	b.keyFile = archive.NoKey
	require.NoError(t, encrypterAfter("backup-20270104T000000Z.db.age"))
	b.keyFile = ""
	require.NoError(t, encrypterAfter("backup-20270105T000000Z.db"))
}

func TestABackupTakesTheKeyOfTheMember(t *testing.T) {
	dir := t.TempDir()
	keyWith := func(given, config string) (string, error) {
		path := filepath.Join(dir, "cairn.yaml")
		require.NoError(t, os.WriteFile(path, []byte(config), 0o600))
		b := &backups{keyFile: given}
		err := b.takeKeyOfMember(path)
		return b.keyFile, err
	}
	const config = "archive-key-file: /etc/k\nclient-transport-security: {cert-file: /absent}\n"
	for given, want := range map[string]string{"": "/etc/k", "none": "none", "own": "own"} {
		key, err := keyWith(given, config)
		require.NoError(t, err)
		require.Equal(t, want, key)
	}
	key, err := keyWith("", "name: a\n")
	require.NoError(t, err)
	require.Empty(t, key)
	_, err = keyWith("", "archive-key-file: [")
	require.ErrorContains(t, err, "give --archive-key-file")
	for _, absent := range []string{"", filepath.Join(dir, "absent")} {
		require.NoError(t, new(backups).takeKeyOfMember(absent))
	}
}
