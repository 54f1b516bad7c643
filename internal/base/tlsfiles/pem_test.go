package tlsfiles

import (
	"crypto/tls"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
)

func textOf(t *testing.T, name string) string {
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(b)
}

func fileWith(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "saved.pem")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	p := ca.Issue(t, "a", nil)
	crl := fileWith(t, "")
	ca.Revoke(t, crl, p)
	for form, save := range map[string]func(string) string{
		"mark":        func(s string) string { return "\ufeff" + s },
		"CRLF":        func(s string) string { return strings.ReplaceAll(s+"\n", "\n", "\r\n") },
		"no line end": strings.TrimSpace,
		"UTF-16": func(s string) string {
			return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00"
		},
	} {
		saved := func(name string) string { return save(textOf(t, name)) }
		pair, err := LoadPair(fileWith(t, saved(p.Cert)), fileWith(t, saved(p.Key)))
		require.NoError(t, err, form)
		require.Equal(t, "a", pair.Leaf.Subject.CommonName)
		joined, err := ReadCertificates(fileWith(t, saved(ca.File)+saved(p.Cert)))
		require.NoError(t, err, form)
		require.Len(t, joined, 2, form)
		revoked, err := readCRL(fileWith(t, saved(crl)))
		require.NoError(t, err, form)
		require.Len(t, revoked, 1)
	}
	trusted := strings.ReplaceAll(textOf(t, ca.File), " CERTIFICATE", " TRUSTED CERTIFICATE")
	roots, err := Files{CA: fileWith(t, trusted)}.authorities()
	require.NoError(t, err)
	require.True(t, pool(roots).Equal(ca.Pool()))
}

func TestErrorsNameFileAndCause(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	p := ca.Issue(t, "a", nil)
	block, _ := pem.Decode([]byte(textOf(t, p.Cert)))
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte{1}})
	for cause, f := range map[string]Files{
		"DER":            {Cert: fileWith(t, string(block.Bytes)), Key: p.Key},
		"wrong order":    {Cert: fileWith(t, textOf(t, ca.File)+textOf(t, p.Cert)), Key: p.Key},
		"does not match": {Cert: fileWith(t, textOf(t, ca.File)), Key: p.Key},
		"is encrypted":   {Cert: p.Cert, Key: fileWith(t, string(encrypted))},
		"PRIVATE KEY":    {CA: fileWith(t, textOf(t, p.Key))},
	} {
		_, err := f.Config()
		require.ErrorContains(t, err, cause)
		require.ErrorContains(t, err, "saved.pem")
	}
}

func TestCertificateOfAnotherIssuerIsSent(t *testing.T) {
	p := certs.NewCA(t, "ca").Issue(t, "a", nil)
	s, err := Open(Options{Files: Files{Cert: p.Cert, Key: p.Key}})
	require.NoError(t, err)
	request := tls.CertificateRequestInfo{AcceptableCAs: [][]byte{[]byte("other")}}
	sent, err := s.Client().GetClientCertificate(&request)
	require.NoError(t, err)
	require.Equal(t, "a", sent.Leaf.Subject.CommonName)
}
