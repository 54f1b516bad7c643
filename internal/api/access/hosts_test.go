package access

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgramsMayUseAnyName(t *testing.T) {
	s := &Sites{Logger: quiet}
	for _, host := range []string{"etcd:2379", "my-cairn.default", "etcd.example.com"} {
		url := "http://" + host
		for _, header := range [][]string{nil, {"User-Agent", "curl/8.5.0"},
			{"User-Agent", "node", "Accept-Language", "*", "Sec-Fetch-Mode", "cors"}} {
			require.Equal(t, 200, guarded(s, "GET", url+"/v2/keys", header...).Code, header)
		}
		require.Equal(t, 200, guarded(s, "POST", url+"/v3/kv/put").Code)

		require.Equal(t, 421, guarded(s, "POST", url+"/v3/kv/put", "Origin", url).Code)
		require.Equal(t, 421, guarded(s, "POST", url+"/v3/kv/put", "Origin", "null").Code)
		for name, value := range map[string]string{"User-Agent": "Mozilla/5.0", "Origin": url,
			"Accept-Language": "", "Referer": url, "Sec-Fetch-Site": "same-origin"} {
			w := guarded(s, "GET", url+"/v2/keys", "User-Agent", "curl/8.5.0", name, value)
			require.Equal(t, 421, w.Code, "a browser with %s", name)
		}
	}
	require.Equal(t, 200, guarded(s, "GET", "http://etcd/v2/keys").Code)
}

func TestBrowsersMayUsePrivateNames(t *testing.T) {
	for host, want := range map[string]int{"c.default.svc": 200, "c.default.svc.cluster.local.": 200,
		"host.docker.internal": 200, "c.svc.evil.example": 421, "printer.local": 421} {
		w := guarded(&Sites{Logger: quiet}, "GET",
			"http://"+host+"/ui/", "User-Agent", "Mozilla/5.0")
		require.Equal(t, want, w.Code, host)
	}
}

func TestUnixSocketsHaveAnyName(t *testing.T) {
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.UnixAddr{})
	w, s := httptest.NewRecorder(), &Sites{HostWhitelist: []string{"a"}, Logger: quiet}
	s.Guard(ok).ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "http://api.sock/v2/", nil))
	require.Equal(t, 200, w.Code)
}

func TestOwnPageBehindAProxyThatReplacesHost(t *testing.T) {
	for site, want := range map[string]int{"same-origin": 200, "same-site": 403, "": 403} {
		w := guarded(&Sites{Logger: quiet}, "POST", "http://127.0.0.1:2379/v3/kv/put",
			"Origin", "https://tools.example", "Sec-Fetch-Site", site)
		require.Equal(t, want, w.Code, site)
	}
}
