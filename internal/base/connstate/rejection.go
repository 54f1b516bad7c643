package connstate

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// rejectionWait limits the handshake, and the wait for an alert that follows it in TLS 1.3.
const rejectionWait = 2 * time.Second

// ErrRejected says that the members answer, but do not accept the client's certificate.
var ErrRejected = errors.New("the members reject the client's certificate")

// ErrExpired says that the members object only to the dates of the client's certificate. Unlike
// ErrRejected, it does not mean that somebody has taken the client's rights away.
var ErrExpired = errors.New("the members reject the client's certificate, because it has " +
	"expired or is not valid yet: renew it, or correct the clocks")

// Rejection returns ErrRejected or ErrExpired if an endpoint refuses the handshake, and no other
// one accepts it. gRPC does not tell: it often sees only that the connection is closed.
func Rejection(ctx context.Context, endpoints []string, cfg *tls.Config) error {
	results := make(chan error, len(endpoints))
	for _, endpoint := range endpoints {
		go func() { results <- shakeHands(ctx, endpoint, cfg) }()
	}
	var rejection, expiry error
	for range endpoints {
		err := <-results
		if err == nil {
			return nil
		}
		alert, ok := errors.AsType[*net.OpError](err)
		switch {
		case !ok || alert.Op != "remote error":
		case alert.Err.Error() == "tls: expired certificate":
			expiry = ErrExpired
		case concernsCertificate(alert.Err):
			rejection = fmt.Errorf("%w (%v): give a valid one with --cert and --key", ErrRejected,
				alert.Err)
		}
	}
	return cmp.Or(rejection, expiry)
}

// concernsCertificate leaves out the alerts of a proxy or a member that is broken. Package tls
// exports only their texts. TLS 1.2 has no alert for a missing certificate but the general one.
func concernsCertificate(alert error) bool {
	text := alert.Error()
	return strings.Contains(text, "certificate") || text == "tls: handshake failure"
}

// shakeHands returns nil for an endpoint that does not object.
func shakeHands(ctx context.Context, endpoint string, cfg *tls.Config) error {
	network := "tcp"
	scheme, address, hasScheme := strings.Cut(endpoint, "://")
	switch {
	case !hasScheme && cfg != nil:
		address = endpoint
	case scheme == "unixs":
		network = "unix"
	case scheme != "https":
		return errors.ErrUnsupported
	default:
		address = strings.TrimSuffix(address, "/")
	}

	ctx, cancel := context.WithTimeout(ctx, rejectionWait)
	defer cancel()
	dialer := tls.Dialer{Config: cmp.Or(cfg, &tls.Config{})}
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetReadDeadline(time.Now().Add(rejectionWait)) // a closed connection fails the read
	if _, err = conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}
