package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	defaultCheckPause = time.Second
	checkWithin       = 2 * time.Second
	// Until the first good check, the pause is one part in startShare of the time so far, but at
	// least firstCheckPause and at most maxStartPause. So the instance is listed soon after its
	// port opens. After quickStart, the program rather waits for something.
	firstCheckPause = 50 * time.Millisecond
	maxStartPause   = 200 * time.Millisecond
	startShare      = 20
	quickStart      = 2 * time.Minute
	mostBodyBytes   = 1 << 20
	maxRedirects    = 10
)

// Check asks a program once whether it is healthy.
type Check func(context.Context) error

// repeat gives the result of each check until ctx ends.
func (check Check) repeat(ctx context.Context, checkPause time.Duration) <-chan error {
	results := make(chan error)
	go func() {
		began, starting := time.Now(), true
		for pause := firstCheckPause; clock.Sleep(ctx, pause) == nil; {
			one, cancel := context.WithTimeout(ctx, checkWithin)
			err := check(one)
			cancel()
			select {
			case results <- err:
			case <-ctx.Done():
			}
			age := time.Since(began)
			pause, starting = checkPause, starting && err != nil && age < quickStart
			if starting {
				pause = min(max(firstCheckPause, age/startShare), maxStartPause, checkPause)
			}
		}
	}()
	return results
}

// Target is the instance that a check asks. It gives the parts that --health leaves out.
type Target struct {
	Addr string // HOST:PORT
	TLS  bool   // callers use TLS at Addr
	Host string // the name to ask for; empty for that of the address
}

// ParseCheck returns the check for a value of --health.
func ParseCheck(health string, target Target) (Check, error) {
	full, addr := health, target.Addr
	switch {
	case strings.HasPrefix(health, "/") && target.TLS:
		full = "https://" + health
	case strings.HasPrefix(health, "/"):
		full = "http://" + health
	case !strings.Contains(health, "://"):
		full = "tcp://" + cmp.Or(health, addr)
	}
	refusal := fmt.Errorf("%q is no health check: give a path such as /healthz, or an address that "+
		"begins with http://, https://, grpc://, grpcs:// or tcp://", health)
	u, err := url.Parse(full)
	if err != nil {
		return nil, refusal
	}
	host, port, _ := net.SplitHostPort(addr)
	switch {
	case u.Host == "":
		u.Host = net.JoinHostPort(host, port)
	case u.Hostname() == "":
		u.Host = net.JoinHostPort(host, u.Port())
	}
	_, badPort := strconv.ParseUint(u.Port(), 10, 16)
	switch named, err := url.Parse("//" + target.Host); {
	case err != nil || named.Host != target.Host:
		return nil, fmt.Errorf("%q is no host: give a name such as shop.example.com", target.Host)
	case target.Host != "" && u.Scheme == "tcp":
		return nil, errors.New("--health-host needs a check with HTTP or gRPC: add --health")
	case (u.Scheme == "http" || u.Scheme == "https") && (badPort == nil || u.Port() == ""):
		return func(ctx context.Context) error { return checkHTTP(ctx, u, target.Host) }, nil
	case badPort != nil:
		return nil, refusal
	case u.Scheme == "grpc" || u.Scheme == "grpcs":
		return func(ctx context.Context) error { return checkGRPC(ctx, u, target.Host) }, nil
	case u.Scheme == "tcp" && u.Path == "":
		return func(ctx context.Context) error { return checkTCP(ctx, u.Host) }, nil
	}
	return nil, refusal
}

// anyCertificate is right for a check, as in Kubernetes: the certificate of a service seldom names
// the address of one instance, and the answer is only a verdict.
func anyCertificate() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

func checkTCP(ctx context.Context, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// checkHTTP asks this program only: it uses a new connection and no proxy, and follows no redirect
// to another server.
func checkHTTP(ctx context.Context, u *url.URL, host string) error {
	named := *u
	named.Host = cmp.Or(host, u.Host)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, named.String(), nil)
	if err != nil {
		return err
	}
	addr := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme))
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: anyCertificate(),
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}}
	stay := func(next *http.Request, before []*http.Request) error {
		if next.URL.Scheme != named.Scheme || next.URL.Host != named.Host ||
			len(before) > maxRedirects {
			return http.ErrUseLastResponse
		}
		return nil
	}
	c := http.Client{Transport: transport, CheckRedirect: stay}
	response, err := c.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	// A server that cannot send its body would log an error for each check.
	_, _ = io.CopyN(io.Discard, response.Body, mostBodyBytes)
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s has answered with the status %d", u.Redacted(), response.StatusCode)
	}
	return nil
}

// checkGRPC uses gRPC's health protocol. The path names the service.
func checkGRPC(ctx context.Context, u *url.URL, host string) error {
	security := insecure.NewCredentials()
	if u.Scheme == "grpcs" {
		security = credentials.NewTLS(anyCertificate())
	}
	conn, err := grpc.NewClient("passthrough:///"+u.Host, grpc.WithTransportCredentials(security),
		grpc.WithNoProxy(), grpc.WithAuthority(cmp.Or(host, u.Host)))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	response, err := healthpb.NewHealthClient(conn).Check(ctx,
		&healthpb.HealthCheckRequest{Service: strings.TrimPrefix(u.Path, "/")})
	if err != nil {
		return fmt.Errorf("%s: %w", u.Redacted(), err)
	}
	if response.Status != healthpb.HealthCheckResponse_SERVING {
		return fmt.Errorf("%s has answered %v", u.Redacted(), response.Status)
	}
	return nil
}
