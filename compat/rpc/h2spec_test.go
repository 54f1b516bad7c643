package rpc

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/summerwind/h2spec/config"
	"github.com/summerwind/h2spec/generic"
	"github.com/summerwind/h2spec/hpack"
	"github.com/summerwind/h2spec/http2"
	"github.com/summerwind/h2spec/spec"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/certs"
)

var compare = flag.Bool("compare", false, "run all cases of h2spec against both servers")

// h2specCases returns all cases by their names in h2spec, also the strict ones.
func h2specCases() map[string]*spec.TestCase {
	cases := map[string]*spec.TestCase{}
	groups := []*spec.TestGroup{generic.Spec(), http2.Spec(), hpack.Spec()}
	for len(groups) > 0 {
		g := groups[0]
		groups = append(groups[1:], g.Groups...)
		for i, c := range slices.Concat(g.Tests, g.StrictTests) {
			cases[fmt.Sprintf("%s/%d", g.ID(), i+1)] = c
		}
	}
	return cases
}

// noTimeout only ends a case that hangs.
const noTimeout = 2 * time.Minute

// transport gives a server its connections.
type transport struct {
	name   string
	tls    bool
	listen func(*testing.T) net.Listener
}

var transports = []transport{{"plain", false, listenPlain}, {"TLS", true, listenTLS}}

func listenPlain(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// listenTLS listens as a member does: with its TLS, its choice of the protocol, and its limits.
func listenTLS(t *testing.T) net.Listener {
	pair := certs.NewCA(t, "ca").Issue(t, "", []string{"127.0.0.1"})
	source, err := tlsfiles.Open(tlsfiles.Options{Logger: slog.New(slog.DiscardHandler),
		Files: tlsfiles.Files{Cert: pair.Cert, Key: pair.Key}})
	if err != nil {
		t.Fatal(err)
	}
	ls, err := listener.Listen([]url.URL{{Scheme: "https", Host: "127.0.0.1:0"}},
		listener.Options{TLS: source.Server("http/1.1", "h2")})
	if err != nil {
		t.Fatal(err)
	}
	p := ls[0].Protocols()
	go func() { _ = p.Run() }()
	go func() { _ = http.Serve(p.HTTP(), http.NotFoundHandler()) }()
	t.Cleanup(func() { listener.CloseAll(ls) })
	return p.GRPC()
}

// play runs the cases at the same time, and returns the errors of those that do not pass.
func (tr transport) play(t *testing.T, s server, cases map[string]*spec.TestCase,
	timeout time.Duration) map[string]error {
	l := tr.listen(t)
	if timeout == noTimeout {
		l = patient{l}
	}
	serve(t, s, l)
	cfg := &config.Config{Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, Path: "/",
		Timeout: timeout, MaxHeaderLen: 4000, TLS: tr.tls, Insecure: true}
	failed := map[string]error{}
	var mu sync.Mutex
	var running sync.WaitGroup
	for name, c := range cases { // in any order
		running.Go(func() {
			conn, err := spec.Dial(cfg)
			if err == nil {
				defer conn.Close()
				err = c.Run(cfg, conn)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[name] = err
			}
		})
	}
	running.Wait()
	return failed
}

// TestH2spec runs the cases that must pass. None of them waits for the timeout.
func TestH2spec(t *testing.T) {
	cases := h2specCases()
	for _, e := range exceptions {
		for name := range strings.FieldsSeq(e.cases) {
			if cases[name] == nil {
				t.Errorf("the exception %q names no case: %s", e.reason, name)
			}
			delete(cases, name)
		}
	}
	for _, tr := range transports {
		for name, err := range tr.play(t, lean(), cases, noTimeout) { // in any order
			t.Errorf("%s: %s (%s): %v", tr.name, name, cases[name].Desc, err)
		}
	}
	t.Logf("%d cases", len(cases))
}

// TestH2specCompared prints the cases that one of the servers does not pass.
func TestH2specCompared(t *testing.T) {
	if !*compare {
		t.Skip("it depends on timeouts; run it with -v -compare")
	}
	for _, tr := range transports {
		t.Run(tr.name, tr.compare)
	}
}

func (tr transport) compare(t *testing.T) {
	cases := h2specCases()
	ours := tr.play(t, lean(), cases, 4*time.Second)
	theirs := tr.play(t, standard(), cases, 4*time.Second)
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		if ours[name] != nil || theirs[name] != nil {
			t.Logf("%s %s: ours: %s; grpc-go: %s", name, cases[name].Desc, verdict(ours[name]),
				verdict(theirs[name]))
		}
	}
	n := len(cases)
	t.Logf("of %d cases, ours passes %d, and grpc-go %d", n, n-len(ours), n-len(theirs))
}

func verdict(err error) string {
	switch e := err.(type) {
	case nil:
		return "passes"
	case *spec.TestError:
		return e.Actual
	}
	return err.Error()
}

// patient makes connections without deadlines. After GOAWAY, the server gives a client one second.
// On a busy machine, that is not always enough.
type patient struct{ net.Listener }

func (l patient) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return patientConn{c}, err
}

type patientConn struct{ net.Conn }

func (patientConn) SetDeadline(time.Time) error { return nil }

// exceptions has the cases that TestH2spec leaves out. grpc-go fails those that we fail, too.
var exceptions = []struct{ reason, cases string }{
	{"cannot apply: it needs a page with a body; TestTinyWindows covers the windows",
		"generic/2/2 generic/2/3 http2/6.5.3/1 http2/6.9.1/1 http2/6.9.2/1 http2/6.9.2/2"},
	{"cannot apply: status 415 has closed the stream; package rpc tests it with real calls",
		"http2/5.1.2/1 http2/5.1/5 http2/6.1/2 http2/6.9.1/3"},
	{"fails: DATA on a closed stream is ignored, as RFC 9113, 5.1, allows",
		"http2/5.1/8 http2/5.1/11"},
	{"fails: RST_STREAM on an idle stream is ignored, because grpc-go's client may send it",
		"http2/5.1/2 http2/6.4/2"},
	{"fails: a request without method or path gets an error status, and no reset",
		"http2/8.1.2.3/1 http2/8.1.2.3/2 http2/8.1.2.3/4"},
	{"fails: te, :scheme and content-length are not checked, because nothing uses them",
		"http2/8.1.2.2/2 http2/8.1.2.3/3 http2/8.1.2.6/1 http2/8.1.2.6/2"},
	{"passes alone; behind the listener, a wrong preface is for HTTP/1, which answers with 400",
		"http2/3.5/2"},
	{"passes, but waits until a timer closes the connection",
		"http2/5.1/6 http2/5.1/9 http2/5.1/12 http2/5.4.1/1"},
}
