package listener

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

func parsed(t *testing.T, s string) []url.URL {
	us, err := serverurl.Parse(s)
	require.NoError(t, err)
	return us
}

// echo accepts connections and returns all data to the client.
func echo(t *testing.T, e *Listener) {
	done := make(chan error, 1)
	go func() {
		done <- e.accept(func(c *Conn) (func(), error) {
			return func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}, nil
		})
	}()
	t.Cleanup(func() {
		_ = e.Close()
		require.ErrorIs(t, <-done, net.ErrClosed)
	})
}

func answers(c net.Conn) error {
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testtime.Patience))
	if _, err := io.WriteString(c, "hello"); err != nil {
		return err
	}
	b := make([]byte, 5)
	if _, err := io.ReadFull(c, b); err != nil {
		return err
	}
	if string(b) != "hello" {
		return errors.New(string(b))
	}
	return nil
}

func serverTLS(t *testing.T) (*tlsfiles.Source, *tls.Config) {
	ca := certs.NewCA(t, "ca")
	p := ca.Issue(t, "", []string{"127.0.0.1"})
	src, err := tlsfiles.Open(
		tlsfiles.Options{
			Files:  tlsfiles.Files{Cert: p.Cert, Key: p.Key},
			Logger: slog.New(slog.DiscardHandler),
		},
	)
	require.NoError(t, err)
	return src, &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"}
}

// L-04: an address accepts plain connections, TLS, or both.
func TestPlainAndTLS(t *testing.T) {
	src, client := serverTLS(t)
	socket := filepath.Join(t.TempDir(), "s")
	both := ports.Free(t)
	urls := parsed(t, "http://127.0.0.1:0,https://"+both+",http://"+both+",unixs://"+socket)
	es, err := Listen(urls, Options{TLS: src.Server("http/1.1")})
	require.NoError(t, err)
	require.Len(t, es, 3, "one listener for each address")
	for i, want := range []struct {
		url           string
		plain, secure bool
	}{{"http://" + es[0].Addr().String(), true, false}, {"http://" + both, true, true},
		{"unixs://" + socket, false, true}} {
		e := es[i]
		require.Equal(t, want.url, e.URL())
		echo(t, e)
		dial := func() net.Conn {
			c, err := net.Dial(e.Addr().Network(), e.Addr().String())
			require.NoError(t, err)
			return c
		}
		require.Equal(t, want.plain, answers(dial()) == nil)
		if want.secure {
			require.NoError(t, answers(tls.Client(dial(), client)))
		} else {
			c := dial() // the server echoes the TLS greeting, which is not a valid response
			_ = c.SetDeadline(time.Now().Add(testtime.Patience))
			require.Error(t, tls.Client(c, client).HandshakeContext(t.Context()))
			_ = c.Close()
		}
	}
}

// A socket whose process has ended is replaced. A socket in use and other files are not.
func TestSocketsInTheFileSystem(t *testing.T) {
	name := filepath.Join(t.TempDir(), "s")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: name})
	require.NoError(t, err)
	_, err = bind("unix", name)
	require.ErrorContains(t, err, "address already in use")
	l.SetUnlinkOnClose(false)
	require.NoError(t, l.Close())
	again, err := bind("unix", name)
	require.NoError(t, err)
	require.NoError(t, again.Close())
	require.NoError(t, os.WriteFile(name, []byte("mine"), 0o600))
	_, err = bind("unix", name)
	require.ErrorContains(t, err, "is not a socket")
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, "mine", string(b))
}

// Close ends connections that are still in their TLS handshake.
func TestCloseDuringHandshakes(t *testing.T) {
	src, _ := serverTLS(t)
	es, err := Listen(parsed(t, "https://127.0.0.1:0"), Options{TLS: src.Server("h2")})
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- es[0].accept(func(*Conn) (func(), error) { return func() {}, nil }) }()
	c, err := net.Dial("tcp", es[0].Addr().String())
	require.NoError(t, err)
	defer c.Close()
	testtime.Until(t, "a pending handshake", func() bool {
		es[0].mu.Lock()
		defer es[0].mu.Unlock()
		return len(es[0].pending) == 1
	})
	require.NoError(t, es[0].Close())
	select {
	case err := <-done:
		require.ErrorIs(t, err, net.ErrClosed)
	case <-time.After(testtime.Patience):
		t.Fatal("Close waits for a handshake")
	}
	_, err = c.Read(make([]byte, 1))
	require.Error(t, err)
}
