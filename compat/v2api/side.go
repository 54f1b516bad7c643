package v2api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// side is one of the two servers, with one connection. Requests are written as bytes, because an
// HTTP client would correct their unusual paths and methods.
type side struct {
	server *process.Server
	conn   net.Conn
	in     *bufio.Reader
}

func startSide(p process.Program, dir string, args ...string) (*side, error) {
	// By default, cairn accepts fewer web pages and host names (docs/spec/differences.md).
	sv, err := process.New(p, filepath.Join(dir, string(p.Kind)),
		append([]string{"--enable-v2", "--cors=*", "--host-whitelist=*"}, args...)...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	return &side{server: sv}, sv.Start(ctx)
}

func (s *side) stop() error {
	s.hangUp()
	return s.server.Stop()
}

func (s *side) hangUp() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}

func dial(addr string) (net.Conn, *bufio.Reader, error) {
	d := net.Dialer{Timeout: testtime.Patience}
	c, err := d.Dial("tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	return c, bufio.NewReader(c), nil
}

// answer is the response of a server.
type answer struct {
	status int
	head   http.Header
	body   string
	length int64 // declared length; -1 if there is none
}

func (a *answer) String() string {
	return fmt.Sprintf("%d %v %s", a.status, a.head, cut(a.body))
}

// cut shortens a text for people.
func cut(s string) string {
	const most = 2000
	if len(s) <= most {
		return s
	}
	return fmt.Sprintf("%s ... (%d bytes)", s[:most], len(s))
}

// connect begins a connection with a short request. etcd looks for the protocol in the first 4 KiB
// of a connection, and closes it if the first line is longer.
func (s *side) connect() (err error) {
	s.conn, s.in, err = dial(s.server.Addr)
	if err != nil {
		return err
	}
	_, err = s.ask(&request{method: http.MethodGet, target: "/version"})
	return err
}

// do sends a request and reads the whole response. If the server has closed the connection after an
// idle time or an error, do uses a new one.
func (s *side) do(q *request) (*answer, error) {
	for {
		fresh := s.conn == nil
		if fresh {
			err := s.connect()
			if err != nil {
				return nil, err
			}
		}
		a, err := s.ask(q)
		if err == nil {
			return a, nil
		}
		s.hangUp()
		if fresh || !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) &&
			!isReset(err) {
			return nil, fmt.Errorf("%s: %w", s.server.Program.Kind, err)
		}
	}
}

func isReset(err error) bool {
	var e *net.OpError
	return errors.As(err, &e) && !e.Timeout()
}

func (s *side) ask(q *request) (*answer, error) {
	if err := s.conn.SetDeadline(time.Now().Add(testtime.Patience)); err != nil {
		return nil, err
	}
	if _, err := s.conn.Write(q.bytes()); err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(s.in, &http.Request{Method: q.method})
	if err != nil {
		return nil, err
	}
	// If a server cannot read the request line, it answers and closes the connection while the body
	// still arrives. So the client gets a reset after the response.
	b, err := io.ReadAll(resp.Body)
	if err != nil && !(resp.Close && resp.ContentLength < 0 && isReset(err)) {
		return nil, err
	}
	if resp.Close {
		s.hangUp()
	}
	return &answer{status: resp.StatusCode, head: resp.Header, body: string(b),
		length: resp.ContentLength}, nil
}

// pair has the two servers.
type pair struct {
	etcd  *side
	cairn *side
}

// do sends a request to both servers at the same time.
func (p *pair) do(q *request) (etcd, cairn *answer, err error) {
	got := make(chan error, 1)
	go func() {
		var err error
		etcd, err = p.etcd.do(q)
		got <- err
	}()
	cairn, err = p.cairn.do(q)
	return etcd, cairn, errors.Join(<-got, err)
}
