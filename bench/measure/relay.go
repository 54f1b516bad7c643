package measure

import (
	"bytes"
	"context"
	"net"
	"time"

	"github.com/cairn-kv/cairn/compat/process"
)

// keepApart delays all peer traffic to and from a member that has not started, until ctx ends.
func keepApart(ctx context.Context, m *process.Server, roundTrip time.Duration) error {
	if roundTrip == 0 {
		return nil
	}
	public, hidden, err := m.HidePeerPort()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", public)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", hidden)
			if err != nil {
				_ = in.Close()
				continue
			}
			go copyLate(out, in, roundTrip/2)
			go copyLate(in, out, roundTrip/2)
		}
	}()
	return nil
}

// copyLate copies bytes with a delay, until a member closes the connection. It goes on reading
// meanwhile, so many bytes can be under way.
func copyLate(to, from net.Conn, delay time.Duration) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	underWay := make(chan packet, 256)
	go func() {
		defer close(underWay)
		buf := make([]byte, 64<<10)
		for n, err := from.Read(buf); err == nil; n, err = from.Read(buf) {
			underWay <- packet{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range underWay {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.bytes) // after an error, the other direction closes from
	}
	_ = to.Close()
}
