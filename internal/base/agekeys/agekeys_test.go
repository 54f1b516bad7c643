package agekeys

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

func read(t *testing.T, text string) ([]age.Identity, error) {
	file := filepath.Join(t.TempDir(), "keys")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return Read(file, "maker")
}

func TestBothKindsOfKeysAsEditorsSaveThem(t *testing.T) {
	hybrid, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	//lint:ignore SA1019 age-keygen made such keys before version 1.4
	classic, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	text := "# a comment\r\n" + hybrid.String() + " \r\n\r\n\t" + classic.String()
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	require.NoError(t, err)
	onlyCR := strings.ReplaceAll(strings.Replace(text, "\t", "", 1), " \r\n", "\r")
	onlyCR = strings.ReplaceAll(onlyCR, "\n", "")

	for _, saved := range []string{text, "\ufeff" + text, wide, onlyCR} {
		keys, err := read(t, saved)
		require.NoError(t, err)
		var public []string
		for _, key := range keys {
			_, name, err := Public(key)
			require.NoError(t, err)
			public = append(public, name)
		}
		want := []string{hybrid.Recipient().String(), classic.Recipient().String()}
		require.Equal(t, want, public)
	}
}

func TestEachOtherFileHasItsOwnMessageWithoutItsContent(t *testing.T) {
	generated, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	key := generated.String()
	for text, want := range map[string]string{
		"":                                       "has no key. Make a file with `maker`",
		"# " + key:                               "has no key",
		"# a\n" + key[:len(key)-1]:               "line 2 of",
		"SOPS_AGE_KEY=" + key:                    "has a damaged key, or other text beside it",
		key + "\n" + key[20:]:                    "is neither a key nor a comment",
		generated.Recipient().String():           "is a public key",
		"AGE-PLUGIN-YUBIKEY-1" + key[20:]:        "is the key of a plugin",
		"-----BEGIN OPENSSH PRIVATE KEY-----\n":  "is a key of SSH",
		"-----BEGIN AGE ENCRYPTED FILE-----\n":   "asks for no passphrase",
		"age-encryption.org/v1\n-> scrypt":       "asks for no passphrase",
		"A\x00G\x00E\x00":                        "save it as UTF-8",
		key + strings.Repeat("\n", maxFileBytes): "is too large",
	} {
		_, err := read(t, text)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), key[20:30])
	}
	_, err = Read(key, "maker")
	require.EqualError(t, err, "give the name of a file, not the key itself")
}

func FuzzAFileGivesUsableKeysOrAnError(f *testing.F) {
	key, err := age.GenerateHybridIdentity()
	require.NoError(f, err)
	f.Add([]byte("# a\r\n" + key.String()))
	f.Add([]byte("\xff\xfeA\x00"))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := parse(text, "file", "maker")
		require.Equal(t, err == nil, len(keys) > 0)
		for _, key := range keys {
			_, _, err := Public(key)
			require.NoError(t, err)
		}
	})
}
