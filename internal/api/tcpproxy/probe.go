package tcpproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/net/http2"
)

// A member that cannot serve yet accepts connections, but finishes no handshake with a client of
// gRPC. That holds for etcd and for cairn. So a probe begins such a handshake, and waits for the
// first byte of the response. It needs no certificate and no password, unlike a request to /readyz.

// answerWithin is how long clients wait for the response to a probe before they try the next
// endpoint. The probe itself goes on, so a member is used again as soon as it serves.
const answerWithin = 500 * time.Millisecond

// readiness is what a probe has found out. The better value is the lower one.
type readiness int

const (
	serves      readiness = iota
	starting              // it has not answered yet
	noGRPC                // such as a spare, or a port for HTTP only
	unreachable           // it accepts no connection
)

// probe asks whether one endpoint serves. All clients that come meanwhile share it.
type probe struct {
	// decided is closed when the probe has ended, or has been silent for answerWithin.
	decided chan struct{}
	ended   chan struct{}
	result  readiness // read it after ended
}

// readiness returns what the probe knows now.
func (p *probe) readiness() readiness {
	select {
	case <-p.ended:
		return p.result
	default:
		return starting
	}
}

// askMember returns when the member has answered, or has closed the connection. It calls silent if
// that takes longer than answerWithin. The error tells why the member is unreachable.
func askMember(ctx context.Context, addr string, secure bool, silent func()) (readiness, error) {
	member, err := dialMember(ctx, addr)
	if err != nil {
		return unreachable, err
	}
	defer func() { _ = member.Close() }()
	defer context.AfterFunc(ctx, func() { _ = member.Close() })()

	// If one of these calls fails, so does the last read.
	_, _ = member.Write(greeting(secure))
	_ = member.SetReadDeadline(time.Now().Add(answerWithin))
	first := make([]byte, 1)
	_, err = member.Read(first)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		silent()
		_ = member.SetReadDeadline(time.Time{})
		_, err = member.Read(first)
	}
	if err != nil {
		return noGRPC, nil
	}

	leaveQuietly(member)
	want := byte(0) // the settings of HTTP/2 begin with their length, in three bytes
	if secure {
		want = handshakeRecord // a refusal is a record of another kind
	}
	if first[0] != want {
		return noGRPC, nil
	}
	return serves, nil
}

// leaveQuietly lets the member read the end of the connection. With unread bytes, Close would send
// a reset instead, which an etcd logs as a warning.
func leaveQuietly(member net.Conn) {
	if half, ok := member.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = member.SetReadDeadline(time.Now().Add(answerWithin))
		_, _ = io.Copy(io.Discard, member)
	}
}

// greeting returns the first bytes of a client of gRPC.
func greeting(secure bool) []byte {
	var out bytes.Buffer
	if secure {
		// The handshake writes its ClientHello, and fails at its first read.
		config := &tls.Config{ServerName: "probe.invalid", NextProtos: []string{"h2"}}
		_ = tls.Client(helloRecorder{out: &out}, config).Handshake()
		return out.Bytes()
	}
	out.WriteString(http2.ClientPreface)
	_ = http2.NewFramer(&out, nil).WriteSettings() // a buffer takes all
	return out.Bytes()
}

// helloRecorder is the part of a connection that a TLS client needs for its first message.
type helloRecorder struct {
	net.Conn
	out *bytes.Buffer
}

func (r helloRecorder) Write(b []byte) (int, error) { return r.out.Write(b) }
func (r helloRecorder) Read([]byte) (int, error)    { return 0, io.EOF }
