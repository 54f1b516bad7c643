package archive

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
)

func TestKeyFileOfAnEditor(t *testing.T) {
	//lint:ignore SA1019 NewKey of 0.11.0 made such keys
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "key")
	text := "\ufeff# a comment\r\n" + key.String() + " \r\n\r\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	keys, err := ReadKeys(file)
	require.NoError(t, err)
	require.Equal(t, key.Recipient(), keys.first)
}

func TestANewKeyIsOfTheKindOfAgeKeygen(t *testing.T) {
	text, err := NewKey()
	require.NoError(t, err)
	require.Contains(t, text, "\nAGE-SECRET-KEY-PQ-1")
}
