package s3

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/test/certs"
)

func TestAChangedCABundleNeedsNoRestart(t *testing.T) {
	old, next := certs.NewCA(t, "old"), certs.NewCA(t, "next")
	server := httptest.NewUnstartedServer(
		http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{next.Issue(t, "", []string{"127.0.0.1"}).TLS(t)}}
	server.StartTLS()
	defer server.Close()
	setVariables(t, "AWS_ENDPOINT_URL="+server.URL)
	t.Setenv("AWS_CA_BUNDLE", old.File)
	s, err := Open(objects.Location{Bucket: "bucket"})
	require.NoError(t, err)

	require.ErrorContains(t, s.Create(t.Context(), "name", nil), "unknown authority")
	require.NoError(t, os.Rename(next.File, old.File))
	require.NoError(t, s.Create(t.Context(), "name", nil))
}
