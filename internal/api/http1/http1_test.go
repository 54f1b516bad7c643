package http1

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

// road is a listener that gives its connections to a Server, which may pass them on to net/http.
type road struct {
	t     *testing.T
	small *Server
	addr  string

	mu     sync.Mutex
	passed []string
}

func newRoad(t *testing.T, h http.Handler) *road { return newRoadOn(t, net.Listen, h) }

func newRoadOn(t *testing.T, listen func(_, _ string) (net.Listener, error), h http.Handler) *road {
	l, err := listen("tcp", ports.Free(t))
	require.NoError(t, err)
	r := &road{t: t, addr: l.Addr().String()}
	r.small = New(
		Config{
			Prefix:  "/v2/keys",
			Handler: h,
			Logger:  slog.New(slog.NewTextHandler(io.Discard, nil)),
			Pass: func(c net.Conn, read []byte) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.passed = append(r.passed, string(read))
				_ = c.Close()
			},
		},
	)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go r.small.Serve(c, nil)
		}
	}()
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		<-ended
		ctx, cancel := context.WithTimeout(context.Background(), testtime.Limit())
		defer cancel()
		r.small.Shutdown(ctx)
	})
	return r
}

func (r *road) dial() (net.Conn, *bufio.Reader) {
	c, err := memnet.Dial(r.t.Context(), r.addr)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = c.Close() })
	require.NoError(r.t, c.SetDeadline(time.Now().Add(testtime.Limit())))
	return c, bufio.NewReader(c)
}

// given returns the bytes that were passed on to net/http. It waits until there are some.
func (r *road) given() string {
	r.t.Helper()
	var s string
	testtime.Until(r.t, "a passed connection", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.passed) == 0 {
			return false
		}
		s = r.passed[0]
		r.passed = r.passed[1:]
		return true
	})
	return s
}

// mirror is a handler that returns the request. The query of the request selects how it writes the
// response.
func mirror(w http.ResponseWriter, r *http.Request) {
	b, _ := io.ReadAll(r.Body)
	text := fmt.Sprintf("%s %s %s %s %q %q %q %d", r.Method, r.URL.Path, r.URL.RawQuery, r.Host,
		r.Header.Get("Content-Type"), r.Header.Get("Authorization"), b, r.ContentLength)
	switch q := r.URL.Query(); {
	case q.Has("length"):
		w.Header().Set("Content-Length", fmt.Sprint(len(text)))
	case q.Has("flush"):
		w.Header().Set("X-Early", "1")
		_ = http.NewResponseController(w).Flush()
	case q.Has("much"):
		text += strings.Repeat("x", 100_000)
	case q.Has("status"):
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Evil", "a\r\nb: c")
		w.WriteHeader(http.StatusTeapot)
		w.WriteHeader(http.StatusOK) // too late: the status was sent
	case q.Has("empty"):
		return
	}
	for len(text) > 0 {
		n := min(len(text), 7000)
		_, _ = io.WriteString(w, text[:n])
		text = text[n:]
	}
}

func readAnswer(t *testing.T, r *bufio.Reader, q string) (*http.Response, string) {
	resp, err := http.ReadResponse(r, nil)
	require.NoError(t, err, "%.200s", q)
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp, string(b)
}

// TestPipeline: requests that arrive in one piece are answered in order. The first foreign request
// is passed on, with all data after it.
func TestPipeline(t *testing.T) {
	r := newRoad(t, http.HandlerFunc(mirror))
	c, in := r.dial()
	one := "GET /v2/keys/%d?flush HTTP/1.1\r\nHost: h\r\n\r\n"
	var b bytes.Buffer
	for i := range 50 {
		_, _ = fmt.Fprintf(&b, one, i)
	}
	rest := "GET /health HTTP/1.1\r\nHost: h\r\n\r\nGET /v2/keys/x HTTP/1.1\r\n"
	b.WriteString(rest)
	_, err := c.Write(b.Bytes())
	require.NoError(t, err)
	for i := range 50 {
		_, body := readAnswer(t, in, "")
		require.Contains(t, body, fmt.Sprintf("GET /v2/keys/%d flush", i))
	}
	require.Equal(t, rest, r.given())
}

// TestForeign: requests that are not plain are passed on to net/http.
func TestForeign(t *testing.T) {
	r := newRoad(t, http.HandlerFunc(mirror))
	for _, q := range foreignRequests {
		c, _ := r.dial()
		_, err := io.WriteString(c, q)
		require.NoError(t, err)
		require.Equal(t, q, r.given())
		require.NoError(t, c.Close())
	}
}

var foreignRequests = []string{
	"GET / HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keysx HTTP/1.1\r\nHost: h\r\n\r\n",
	"HEAD /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"OPTIONS /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"get /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.0\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1 \r\nHost: h\r\n\r\n",
	"GET  /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET http://h/v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys//k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/../k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/a%2fb HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/\xc3\xa4 HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k#f HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k?a#f HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost:\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: a b\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost : h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\n Host: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\n folded\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nX-Else: 1\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nOrigin: http://x\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nConnection: keep-alive, upgrade\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nUser-Agent: \x01\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nnothing\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: +1\r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: \r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 70000\r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 0000001\r\n\r\nx",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n",
	"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: a\r\nContent-Type: b\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\nHost: h\n\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\n\r\n",
	"\r\nGET /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n",
	"GET /v2/keys/k HTTP/1.1\r\nHost: h\r\nUser-Agent: " + strings.Repeat("x", maxHead) + "\r\n\r\n",
	"\n",
}

// TestClientLeaves: a client that closes its connection ends a waiting request. A client that sends
// its next request early does not.
func TestClientLeaves(t *testing.T) {
	synctest.Test(t, testClientLeaves)
}

func testClientLeaves(t *testing.T) {
	ended, release := make(chan error, 10), make(chan struct{})
	r := newRoadOn(t, memnet.Listen, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
		case <-release:
			_, _ = io.WriteString(w, "event")
		}
		ended <- r.Context().Err()
	}))
	q := "GET /v2/keys/k?wait=true HTTP/1.1\r\nHost: h\r\n\r\n"
	for _, sent := range [][2]string{{q, ""}, {q + q, ""}, {q, q}} {
		c, in := r.dial()
		_, err := io.WriteString(c, sent[0])
		require.NoError(t, err)
		resp, err := http.ReadResponse(in, nil) // the head arrives before there is an event
		require.NoError(t, err)
		require.Equal(t, []string{"chunked"}, resp.TransferEncoding)
		_, err = io.WriteString(c, sent[1])
		require.NoError(t, err)
		require.NoError(t, c.Close())
		select {
		case err := <-ended:
			require.ErrorIs(t, err, context.Canceled)
		case <-time.After(10 * time.Second):
			t.Fatalf("the request still waits after %q", sent)
		}
	}

	c, in := r.dial()
	_, err := io.WriteString(c, q)
	require.NoError(t, err)
	resp, err := http.ReadResponse(in, nil)
	require.NoError(t, err)
	_, err = io.WriteString(c, q[:10]) // the rest is sent later
	require.NoError(t, err)
	synctest.Wait()
	release <- struct{}{}
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, "event", string(b))
	require.NoError(t, <-ended)
	_, err = io.WriteString(c, q[10:])
	require.NoError(t, err)
	release <- struct{}{}
	_, body := readAnswer(t, in, q)
	require.Equal(t, "event", body)
}

// TestSlowRequest: one time limit holds for the whole request, whether its head or its body arrives
// byte by byte. The next request has a new limit.
func TestSlowRequest(t *testing.T) {
	synctest.Test(t, testSlowRequest)
}

func testSlowRequest(t *testing.T) {
	for _, q := range []string{"GET /v2/keys/" + strings.Repeat("k", 3000) + " HTTP/1.1\r\nHost: h\r\n\r\n",
		"PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 3000\r\n\r\n" + strings.Repeat("v", 3000)} {
		r := newRoadOn(t, memnet.Listen, http.HandlerFunc(mirror))
		r.small.requestWithin = 300 * time.Millisecond
		c, in := r.dial()
		for range 2 {
			_, err := io.WriteString(c, "GET /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n")
			require.NoError(t, err)
			readAnswer(t, in, "")
		}
		ended := make(chan time.Time, 1)
		go func() {
			_, _ = io.Copy(io.Discard, in)
			ended <- time.Now()
		}()
		began := time.Now()
		for _, b := range []byte(q) {
			if _, err := c.Write([]byte{b}); err != nil {
				break
			}
			time.Sleep(2 * time.Millisecond)
		}
		require.Less(t, (<-ended).Sub(began), 3*time.Second) // the whole request takes 6 seconds
	}
}

// TestShutdown: requests that are being answered may end, and idle connections are closed.
func TestShutdown(t *testing.T) {
	synctest.Test(t, testShutdown)
}

func testShutdown(t *testing.T) {
	began, release := make(chan struct{}, 2), make(chan struct{})
	r := newRoadOn(t, memnet.Listen, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "wait" {
			began <- struct{}{}
			select {
			case <-release:
			case <-r.Context().Done():
				return
			}
		}
		_, _ = io.WriteString(w, "done")
	}))
	idle, idleIn := r.dial()
	_, err := io.WriteString(idle, "GET /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n")
	require.NoError(t, err)
	_, body := readAnswer(t, idleIn, "")
	require.Equal(t, "done", body)
	fresh, freshIn := r.dial()
	busy, busyIn := r.dial()
	stuck, stuckIn := r.dial()
	for _, c := range []net.Conn{busy, stuck} {
		_, err = io.WriteString(c, "GET /v2/keys/k?wait HTTP/1.1\r\nHost: h\r\n\r\n")
		require.NoError(t, err)
		<-began
	}
	synctest.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	ended := make(chan struct{})
	go func() {
		r.small.Shutdown(ctx)
		close(ended)
	}()
	_, err = idleIn.ReadByte()
	require.ErrorIs(t, err, io.EOF)
	_, err = freshIn.ReadByte()
	require.Error(t, err)
	_ = fresh.Close()
	release <- struct{}{}
	first, second := busyIn, stuckIn
	if resp, err := http.ReadResponse(first, nil); err == nil {
		require.True(t, resp.Close)
	} else {
		resp, err := http.ReadResponse(second, nil)
		require.NoError(t, err)
		require.True(t, resp.Close)
	}
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		t.Fatal("the server does not stop")
	}
	c, in := r.dial()
	_, _ = io.WriteString(c, "GET /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n")
	_, err = in.ReadByte()
	require.Error(t, err)
}

// TestPanic: a panic of the handler ends only the connection of its request.
func TestPanic(t *testing.T) {
	r := newRoad(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "" {
			panic("oops")
		}
	}))
	c, in := r.dial()
	_, err := io.WriteString(c, "GET /v2/keys/k HTTP/1.1\r\nHost: h\r\n\r\n")
	require.NoError(t, err)
	_, err = in.ReadByte()
	require.ErrorIs(t, err, io.EOF)
	c, in = r.dial()
	_, err = io.WriteString(c, "GET /v2/keys/k?x HTTP/1.1\r\nHost: h\r\n\r\n")
	require.NoError(t, err)
	resp, _ := readAnswer(t, in, "")
	require.Equal(t, http.StatusOK, resp.StatusCode)
}

// FuzzParse: net/http understands every plain request in the same way.
func FuzzParse(f *testing.F) {
	for _, q := range foreignRequests {
		f.Add([]byte(q))
	}
	f.Add([]byte("PUT /v2/keys/k?a=b HTTP/1.1\r\nHost: h:1\r\nContent-Type: t\r\nAuthorization: Basic x\r\nContent-Length: 3\r\n\r\nabcGET"))
	f.Add([]byte("GET /v2/keys HTTP/1.1\r\nHost: [::1]\r\nConnection: Keep-Alive\r\n\r\n"))
	for _, name := range []string{"Content-Type", "Authorization"} {
		f.Add([]byte("PUT /v2/keys/ HTTP/1.1\r\nHost:h\r\n" + name + ":\r\n" + name + ":b\r\n\r\n"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var h head
		if parse(b, "/v2/keys", &h) != plain {
			return
		}
		in := bytes.NewReader(b)
		buffered := bufio.NewReader(in)
		r, err := http.ReadRequest(buffered)
		require.NoError(t, err)
		require.Equal(t, r.Method, string(h.method))
		require.Equal(t, r.RequestURI, string(h.target))
		path, query, _ := strings.Cut(string(h.target), "?")
		require.Equal(t, r.URL.Path, path)
		require.Empty(t, r.URL.RawPath)
		require.Equal(t, r.URL.RawQuery, query)
		require.Empty(t, r.URL.Fragment)
		require.Equal(t, r.Host, string(h.host))
		require.Equal(t, r.Header.Get("Content-Type"), string(h.contentType))
		require.Equal(t, r.Header.Get("Authorization"), string(h.authorization))
		require.Equal(t, r.ContentLength, int64(h.length))
		require.Empty(t, r.TransferEncoding)
		require.False(t, r.Close)
		require.Equal(t, len(b)-h.size, in.Len()+buffered.Buffered(), "the head ends elsewhere")
	})
}
