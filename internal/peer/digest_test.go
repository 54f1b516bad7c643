package peer

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestTheBytesOfADigest(t *testing.T) {
	handler := DigestHandler(testCluster, func(since, _ uint64) (digest.Report, error) {
		return digest.Report{Tables: 7, Keyspace: 8, Since: since}, nil
	})
	for query, want := range map[string]string{"?index=9": "1 0 8", "?index=9&since=4": "1 4 8"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, DigestPath+query, nil)
		r.Header.Set(headerCluster, testCluster.String())
		handler(w, r)
		require.Equal(t, "7", w.Body.String())
		require.Equal(t, want, w.Header().Get("X-Cairn-Keyspace"))
	}
}

func TestADigestOfAnotherVersionIsAnError(t *testing.T) {
	for header, want := range map[string]bool{"1 4 8": true, "": false, "2 4 8": false,
		"11 4 8": false, "1 4": false, "1 10 8": false, "1 4 99999999999": false} {
		synctest.Test(t, func(t *testing.T) {
			page := func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(headerCluster, testCluster.String())
				w.Header().Set(headerKeyspace, header)
				_, _ = io.WriteString(w, "7")
			}
			c := NewClient(nil, nil, time.Second).Via(memnet.DialContext)
			defer c.Close()
			url := memnet.HTTPServer(t, http.HandlerFunc(page)).URL
			_, err := c.Digest(t.Context(), url, testCluster, 0, 9)
			require.Equal(t, want, err == nil, header)
		})
	}
}

func FuzzKeyspaceHeader(f *testing.F) {
	for _, header := range []string{"1 4 8", "1 4 8x7", "1 10 8", "2 4 8"} {
		f.Add(header, uint64(9))
	}
	f.Fuzz(func(t *testing.T, header string, index uint64) {
		d, err := parseKeyspace(header, index)
		if err != nil {
			require.Zero(t, d)
			return
		}
		require.Equal(t, header, fmt.Sprint(1, d.Since, d.Keyspace))
		require.LessOrEqual(t, d.Since, index)
	})
}
