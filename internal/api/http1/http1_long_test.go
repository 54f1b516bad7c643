//go:build long

package http1

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAnswersAreThoseOfNetHTTP sends requests on one connection, whole and in pieces, and compares
// the responses with those of net/http.
func TestAnswersAreThoseOfNetHTTP(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(mirror))
	defer other.Close()
	r := newRoad(t, http.HandlerFunc(mirror))
	var requests []string
	for _, q := range []string{"", "?length", "?flush", "?much", "?status", "?empty", "?much&flush",
		"?a=b%20c&d=%zz"} {
		requests = append(
			requests,
			"GET /v2/keys/a/b_c-d.e~f:g@h"+q+" HTTP/1.1\r\nHost: h:1\r\n\r\n",
			"PUT /v2/keys/k"+q+" HTTP/1.1\r\nhost:\th \r\nCONTENT-TYPE: application/x-www-form-urlencoded\r\nContent-Length: 7\r\nAuthorization: Basic x\r\nUser-Agent: y\r\n\r\nvalue=v",
			"POST /v2/keys"+q+" HTTP/1.1\r\nHost: [::1]:2379\r\nConnection: Keep-Alive\r\n\r\n",
			"DELETE /v2/keys/"+q+" HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nAccept: */*\r\n\r\n",
			"PUT /v2/keys/large"+q+" HTTP/1.1\r\nHost: h\r\nContent-Length: 60000\r\n\r\n"+strings.Repeat("y", 60000),
		)
	}
	oc, err := net.Dial("tcp", other.Listener.Addr().String())
	require.NoError(t, err)
	defer func() { _ = oc.Close() }()
	or := bufio.NewReader(oc)
	for _, pieces := range []int{1, 3, 1000000} {
		c, in := r.dial()
		for _, q := range requests {
			_, err := io.WriteString(oc, q)
			require.NoError(t, err)
			want, body := readAnswer(t, or, q)
			for b := []byte(q); len(b) > 0; {
				n := min(len(b), max(1, len(q)/pieces), 5000)
				_, err := c.Write(b[:n])
				require.NoError(t, err)
				b = b[n:]
			}
			got, gotBody := readAnswer(t, in, q)
			require.Equal(t, want.StatusCode, got.StatusCode, q)
			require.Equal(t, body, gotBody, q)
			require.NotEmpty(t, got.Header.Get("Date"))
			for _, h := range []*http.Response{want, got} {
				h.Header.Del("Date")
				h.Header.Del("Content-Length") // only one of the servers knows the length
			}
			require.Equal(t, want.Header, got.Header, q)
		}
		if pieces > 3 {
			break
		}
	}
}
