package tlsfiles

import (
	"encoding/asn1"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// listOfVersion1 revokes the serial number 77. Such a list has no version field.
func listOfVersion1(t testing.TB) []byte {
	algorithm, date := []any{asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}}, time.Unix(1e9, 0)
	content := []any{algorithm, []any{}, date, date, []any{[]any{77, date}}}
	der, err := asn1.Marshal([]any{content, algorithm, asn1.BitString{}})
	require.NoError(t, err)
	return der
}

func TestARevocationListOfVersion1(t *testing.T) {
	der, name := listOfVersion1(t), filepath.Join(t.TempDir(), "crl")
	text := pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
	for _, file := range [][]byte{der, text} {
		require.NoError(t, os.WriteFile(name, file, 0o600))
		revoked, err := readCRL(name)
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"77": true}, revoked)
	}
}
