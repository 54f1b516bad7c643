package byurl

import (
	"context"
	"crypto/rand"
	"encoding/pem"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
	"github.com/cairn-kv/cairn/test/fakes3"
)

var port = flag.Int("s3.port", 0, "port of an S3 server on 127.0.0.1, in place of the fake one")

func open(t *testing.T, url string) objects.Store {
	s, release, err := Open(url)
	require.NoError(t, err)
	t.Cleanup(release)
	return s
}

func TestDirectory(t *testing.T) { conform(t, open(t, filepath.Join(t.TempDir(), "a", "b"))) }

func TestMemory(t *testing.T) { conform(t, objects.Timed(objectstest.NewMemory())) }

func TestS3(t *testing.T) {
	fakes3.Start(t, *port)
	conform(t, open(t, fakes3.URL+"/a/"+rand.Text()))
	_, err := open(t, "s3://no-such-bucket").List(t.Context(), "", "")
	require.ErrorContains(t, err, `bucket "no-such-bucket" at 127.0.0.1`)
}

// conform checks the promises of objects.Store.
func conform(t *testing.T, s objects.Store) {
	ctx := t.Context()
	list := func(folder string) string {
		items, err := s.List(ctx, folder, "")
		require.NoError(t, err)
		return fmt.Sprint(items)
	}
	require.Equal(t, "[]", list(""))
	for _, name := range []string{"x/c", "x/b/1", "x/b/2", "x/a", "xy"} {
		require.NoError(t, s.Create(ctx, name, []byte(name)))
	}
	require.Equal(t, "[{x 0} {xy 2}]", list(""))
	require.Equal(t, "[{a 3} {b 0} {c 3}]", list("x"))
	for after, wanted := range map[string]string{"a": "{b 0} {c 3}]", "a0": "{b 0} {c 3}]",
		"b0": "{c 3}]"} {
		items, err := s.List(ctx, "x", after)
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(items), wanted, "after %s", after)
	}
	for range 2 {
		require.NoError(t, s.Delete(ctx, "x/b/1"))
		require.NoError(t, objects.Probe(ctx, s))
	}
	require.Equal(t, "[{2 5}]", list("x/b"))
	_, err := s.Get(ctx, "x/b/1")
	require.ErrorIs(t, err, objects.ErrNotFound)

	// Three members race. SeaweedFS lets the losers wait for seconds, one after the other.
	for round := range 2 {
		name, errs := fmt.Sprint("race/", round), make([]error, 3)
		var racing sync.WaitGroup
		for i := range errs {
			racing.Go(func() { errs[i] = s.Create(ctx, name, []byte{byte(i)}) })
		}
		racing.Wait()
		winner, err := s.Get(ctx, name)
		require.NoError(t, err)
		require.NoError(t, errs[winner[0]])
		for _, err := range slices.Delete(errs, int(winner[0]), int(winner[0])+1) {
			require.ErrorIs(t, err, objects.ErrExists)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	_, err = s.List(ctx, "x", "")
	require.ErrorIs(t, err, context.Canceled)
}

func TestTheProbeRefusesAStoreThatOverwrites(t *testing.T) {
	fakes3.Start(t, 0).Admit(func(r *http.Request) bool {
		r.Header.Del("If-None-Match")
		return true
	})
	require.ErrorContains(t, objects.Probe(t.Context(), open(t, fakes3.URL)), "overwrites")
}

func TestCredentialsOfARole(t *testing.T) {
	fakes3.Start(t, 0).Admit(func(r *http.Request) bool {
		return strings.Contains(r.Header.Get("Authorization"), "Credential=of-the-role/")
	})
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	_, _, err := Open(fakes3.URL)
	require.ErrorContains(t, err, "no credentials")
	role := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"AccessKeyId":"of-the-role","SecretAccessKey":"s","Token":"t",`+
			`"Expiration":"2100-01-01T00:00:00Z"}`)
	}))
	defer role.Close()
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.URL)
	require.NoError(t, objects.Probe(t.Context(), open(t, fakes3.URL)))
}

func TestAPrivateAuthority(t *testing.T) {
	fakes3.Start(t, 0)
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	_, err := open(t, fakes3.URL).Get(t.Context(), "x")
	require.ErrorContains(t, err, "certificate")
	file := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(file,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		0o600))
	t.Setenv("AWS_CA_BUNDLE", file)
	_, err = open(t, fakes3.URL).Get(t.Context(), "x")
	require.ErrorContains(t, err, "a response 404")
}

func TestWrongURLs(t *testing.T) {
	for _, url := range []string{"", "s3://", "s3:/bucket", "gs://bucket", "s3://id:hush@bucket",
		"https://id:hush@host/bucket"} {
		_, err := objects.Parse(url)
		require.ErrorContains(t, err, "s3://")
		require.NotContains(t, err.Error(), "hush")
	}
}
