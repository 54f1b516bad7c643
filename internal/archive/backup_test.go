package archive

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

const (
	storedBackup    = "testdata/backup1/backup.db.age"
	storedBackupKey = "testdata/backup1/key"
	backupOfEtcd    = "../storage/snapshot/testdata/etcd-3.4.db"
)

func statusOfBackup(path, keyFile string) (snapshot.Status, error) {
	file, err := OpenBackup(path, keyFile)
	if err != nil {
		return snapshot.Status{}, err
	}
	defer func() { _ = file.Close() }()
	return file.CheckedStatus(false)
}

func TestTheStoredEncryptedBackupOpens(t *testing.T) {
	status, err := statusOfBackup(storedBackup, storedBackupKey)
	require.NoError(t, err)
	require.Equal(t, 2, status.Keys)
	require.EqualValues(t, 3, status.Revision)
	line, err := LineOfBackup(storedBackup, storedBackupKey)
	require.NoError(t, err)
	require.NotZero(t, line[0].History)
}

func TestAPlainBackupNeedsNoKeyAndThatOfEtcdHasOnlyAnIndex(t *testing.T) {
	line, err := LineOfBackup(backupOfEtcd, "a key file that is missing")
	require.NoError(t, err)
	require.NotZero(t, line[0].Index)
	require.Equal(t, history.Line{{Index: line[0].Index}}, line)
}

func TestAnEncryptedBackupNamesWhatIsWrong(t *testing.T) {
	write := func(content ...[]byte) string {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, bytes.Join(content, nil), 0o600))
		return path
	}
	newKey, err := NewKey()
	require.NoError(t, err)
	oldKey, err := os.ReadFile(storedBackupKey)
	require.NoError(t, err)
	for keyFile, want := range map[string]string{
		"":                    "name the file with its key",
		NoKey:                 "name the file with its key",
		write([]byte(newKey)): "no key in",
		string(oldKey):        "not the key itself",
	} {
		_, err := statusOfBackup(storedBackup, keyFile)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "AGE-SECRET-KEY-")
	}
	rotated := write([]byte(newKey), oldKey)
	_, err = statusOfBackup(storedBackup, rotated)
	require.NoError(t, err)

	// age authenticates each 64 KiB, so this needs a longer file.
	keys, err := ReadKeys(rotated)
	require.NoError(t, err)
	plain, err := os.ReadFile(backupOfEtcd)
	require.NoError(t, err)
	var file bytes.Buffer
	w, err := keys.EncryptBackup(&file)
	require.NoError(t, err)
	_, err = w.Write(append(plain, make([]byte, 200<<10)...))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	for _, at := range []int{3000, 100_000, file.Len() - 1} { // behind the header with the key
		changed := bytes.Clone(file.Bytes())
		changed[at] ^= 1
		for _, content := range [][]byte{changed, file.Bytes()[:at]} {
			_, err := statusOfBackup(write(content), rotated)
			require.ErrorIs(t, err, snapshot.ErrDamaged, at)
		}
	}
}
