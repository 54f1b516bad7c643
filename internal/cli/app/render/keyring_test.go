//go:build unix

package render

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

func TestNoMessageShowsASecretOfAKeyring(t *testing.T) {
	quick := &packet.Config{Algorithm: packet.PubKeyAlgoEdDSA}
	owner, err := openpgp.NewEntity("test", "", "", quick)
	require.NoError(t, err)
	var ring, message bytes.Buffer
	armored, err := armor.Encode(&ring, openpgp.PrivateKeyType, nil)
	require.NoError(t, err)
	require.NoError(t, errors.Join(owner.SerializePrivate(armored, nil), armored.Close()))
	encrypted, err := openpgp.Encrypt(&message, []*openpgp.Entity{owner}, nil, nil, nil)
	require.NoError(t, err)
	packed := gzip.NewWriter(encrypted)
	_, err = packed.Write([]byte("hunter2"))
	require.NoError(t, errors.Join(err, packed.Close(), encrypted.Close()))

	m := clitest.Start(t, commands)
	m.Put(0, "/app/db", base64.StdEncoding.EncodeToString(message.Bytes()))
	ringFile := filepath.Join(t.TempDir(), "ring") // save would replace a DIR in its random text
	require.NoError(t, os.WriteFile(ringFile, ring.Bytes(), 0o600))
	for _, r := range []files{
		resource("a", "keys = ['/app']", `{{getv (cgetv "/app/db")}}`),
		resource("a", "keys = ['/app']\ncheck_cmd = 'cat {{.src}}; false'", `{{cgetv "/app/db"}}`),
	} {
		dir := confdir(t, r, files{"confd.toml": "secret_keyring = '" + ringFile + "'"})
		stdout, stderr := m.Run(1, "", "render --confdir "+dir)
		require.NotContains(t, stdout+stderr, "hunter2")
		require.Contains(t, detailsIn(t, stderr), "hunter2")
	}
}
