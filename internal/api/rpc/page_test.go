package rpc

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"google.golang.org/grpc/test/bufconn"
)

type pageListener struct {
	net.Listener
	handler http.Handler
}

func (l pageListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return pageConn{c, l.handler}, err
}

type pageConn struct {
	net.Conn
	handler http.Handler
}

func (c pageConn) Page() http.Handler   { return c.handler }
func (pageConn) Client() (string, bool) { return "", false }
func (pageConn) OnEvict(func(string))   {}

// pages lets new connections have pages, and returns Go's client for them.
func (f *fixture) pages(h http.HandlerFunc) *http.Client {
	pause(0)
	f.listener = bufconn.Listen(32 << 10)
	go func() { _ = f.server.Serve(&pageListener{f.listener, h}) }()
	tr := &http.Transport{Protocols: new(http.Protocols), ExpectContinueTimeout: time.Hour,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return f.listener.DialContext(ctx)
		}}
	tr.Protocols.SetUnencryptedHTTP2(true)
	return &http.Client{Transport: tr}
}

func TestPages(t *testing.T) {
	with(t, lean, func(f *fixture) {
		c := f.pages(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close")
			w.Header().Set("X", fmt.Sprint(r.Host, r.URL, r.Header["Cookie"], r.ContentLength))
			body, _ := io.ReadAll(r.Body)
			w.WriteHeader(http.StatusCreated)
			_, _ = w.Write(body)
		})
		began := time.Now()
		for _, size := range []int{0, 1, maxFrameBytes, 1 << 20} {
			text := pattern(size)
			q, err := http.NewRequest("PUT", "http://h/a%2Fb?c=d", strings.NewReader(text))
			require.NoError(f, err)
			q.Header = http.Header{"Cookie": {"a=1; b=2"}, "Expect": {"100-continue"}}
			if size == 1 {
				q.Trailer = http.Header{"Sum": {"1"}}
			}
			r, err := c.Do(q)
			require.NoError(f, err)
			body, err := io.ReadAll(r.Body)
			require.NoError(f, err)
			require.Equal(f, http.StatusCreated, r.StatusCode)
			require.Equal(f, fmt.Sprint("h/a%2Fb?c=d [a=1; b=2] ", size), r.Header.Get("X"))
			require.Equal(f, text, string(body))
		}
		require.Zero(f, time.Since(began), "the client has waited for status 100")
	})
}

func TestPagesThatWaitEndWithTheirClient(t *testing.T) {
	with(t, lean, func(f *fixture) {
		c := f.pages(func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		})
		var bodies []io.Closer
		for range 2 * maxBuilding {
			r, err := c.Get("http://h/")
			require.NoError(f, err)
			bodies = append(bodies, r.Body)
		}
		require.EqualValues(f, len(bodies), f.server.(*Server).pages.Load())
		for _, b := range bodies {
			require.NoError(f, b.Close())
		}
		pause(0)
		require.Zero(f, f.server.(*Server).pages.Load())
	})
}

func TestProbesPassSlowPages(t *testing.T) {
	with(t, lean, func(f *fixture) {
		c := f.pages(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				_, _ = w.Write(make([]byte, maxFrameBytes))
				<-r.Context().Done()
			}
		})
		c.Timeout = time.Minute
		began := time.Now()
		for _, path := range append(slices.Repeat([]string{"slow"}, maxBuilding), "readyz/x") {
			r, err := c.Get("http://h/" + path)
			require.NoError(f, err)
			defer func() { _ = r.Body.Close() }()
		}
		require.Zero(f, time.Since(began))
	})
}

func TestUnusualPages(t *testing.T) {
	with(t, lean, func(f *fixture) {
		f.pages(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == "ABORT" {
				panic(http.ErrAbortHandler)
			}
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second))
			if _, err := io.Copy(w, r.Body); os.IsTimeout(err) {
				w.WriteHeader(http.StatusRequestTimeout)
			}
		})
		r := f.raw()
		for _, c := range [][3]string{{"content-length", "2", "200ab"}, {":method", "HEAD", "200"},
			{"content-length", "1", "PROTOCOL_ERROR"}, {"content-length", "3", "PROTOCOL_ERROR"},
			{"content-length", "+2", "PROTOCOL_ERROR"}, {":path", "http://h/", "PROTOCOL_ERROR"},
			{":method", "A B", "PROTOCOL_ERROR"},
			{"transfer-encoding", "chunked", "PROTOCOL_ERROR"},
			{":method", "ABORT", "INTERNAL_ERROR"}} {
			r.open("x", "content-type", "text/plain", c[0], c[1])
			r.end("ab")
			require.Equal(f, c[2], r.newest().outcome+r.newest().data, c)
		}
		r.open("x", "content-type", "text/plain")
		pause(time.Second)
		require.Equal(f, "408NO_ERROR", r.newest().outcome)
		r.call("Echo")
		require.Equal(f, "200/0", r.newest().outcome, "gRPC on the same connection")
	})
}

func TestPagesThatNobodyReads(t *testing.T) {
	with(t, lean, func(f *fixture) {
		var begun atomic.Int64
		f.pages(func(w http.ResponseWriter, _ *http.Request) {
			begun.Add(1)
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = io.WriteString(w, "a")
		})
		r := f.raw()
		r.set(http2.SettingInitialWindowSize, 0)
		f.server.(*Server).pages.Add(maxPages) // of other connections
		for range ownPages {
			r.open("x", "content-type", "", ":method", "GET")
		}
		require.EqualValues(f, maxBuilding, begun.Load())
		pause(time.Minute)
		require.Equal(f, "200INTERNAL_ERROR", r.newest().outcome)
	})
}
