package tcpproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"

	"golang.org/x/net/http2"
)

// A member that cannot serve yet accepts connections, but finishes no handshake with a client of
// gRPC. That holds for etcd and for cairn. So a probe begins such a handshake, and waits for the
// first byte of the response. It needs no certificate and no password, unlike a request to /readyz.

// answerWithin is how long clients wait for the response to a probe before they try the next
// endpoint. The probe itself goes on, so a member is used again as soon as it serves.
const answerWithin = 500 * time.Millisecond

// probe asks whether one endpoint serves. All clients that come meanwhile share it.
type probe struct {
	// decided is closed when the probe has ended, or has been silent for answerWithin.
	decided chan struct{}
	ended   chan struct{}
	err     error // why the endpoint cannot be reached; read it after ended
}

// silent reports whether the endpoint has still not answered.
func (p *probe) silent() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// askMember returns when the member has answered, or has closed the connection. It calls silent if that
// takes longer than answerWithin. The error tells that no connection could be made.
func askMember(ctx context.Context, addr string, secure bool, silent func()) error {
	member, err := dialMember(ctx, addr)
	if err != nil {
		return err
	}
	defer func() { _ = member.Close() }()
	defer context.AfterFunc(ctx, func() { _ = member.Close() })()

	// A server that closes the connection is not starting. The client's own attempt finds out more.
	_, _ = member.Write(greeting(secure))
	first := make([]byte, 1)
	_ = member.SetReadDeadline(time.Now().Add(answerWithin))
	_, err = member.Read(first)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		silent()
		_ = member.SetReadDeadline(time.Time{})
		_, err = member.Read(first)
	}
	if err == nil {
		leaveQuietly(member)
	}
	return nil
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
