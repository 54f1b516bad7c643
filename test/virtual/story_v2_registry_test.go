//go:build long

package virtual_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/virtual"
)

// A failover expires no key of a service that sends heartbeats.
func TestV2HeartbeatsThroughTheProxyOutlastTheLeader(t *testing.T) {
	tell(t, virtual.Features{V2Proxy: true}, func(t *testing.T, s *story) {
		beat := func() (status int) {
			url := s.V2ProxyURL() + "/v2/keys/web/1?refresh=true&prevExist=true&ttl=10"
			q, err := http.NewRequestWithContext(s.ctx, http.MethodPut, url, nil)
			require.NoError(t, err)
			r, err := s.web.Do(q)
			require.NoError(t, err)
			require.NoError(t, r.Body.Close())
			return r.StatusCode
		}
		s.await("the proxy", func() bool { return beat() == http.StatusNotFound })
		s.v2(0, "PUT /web/1?value=up&ttl=10", 201)
		consumer := s.v2Follow(0, "/web", 0)

		s.Leader().Crash()
		s.await("a heartbeat", func() bool { return beat() == http.StatusOK })
		for range 22 { // longer than the TTL
			time.Sleep(time.Second / 2)
			require.Equal(t, http.StatusOK, beat())
		}
		consumer.told()
	})
}
