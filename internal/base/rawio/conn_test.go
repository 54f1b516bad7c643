package rawio

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/nettest"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

func tcpPair() (near, far net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = l.Close() }()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	far, err = l.Accept()
	return near, far, err
}

func pipePair() (near, far net.Conn, err error) {
	near, far = net.Pipe()
	return near, far, nil
}

type pairMaker func() (near, far net.Conn, err error)

var kinds = map[string]pairMaker{"tcp": tcpPair, "no descriptor": pipePair}

func open(t *testing.T, pair pairMaker) (*Conn, net.Conn) {
	near, far, err := pair()
	require.NoError(t, err)
	t.Cleanup(func() { _ = errors.Join(near.Close(), far.Close()) })
	return Wrap(near), far
}

func TestAConnIsANetConn(t *testing.T) {
	for name, pair := range kinds {
		t.Run(name, func(t *testing.T) {
			nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
				near, far, err := pair()
				stop = func() { _ = errors.Join(near.Close(), far.Close()) }
				return Wrap(near), Wrap(far), stop, err
			})
		})
	}
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	requireOp := func(op string, err error) {
		e, ok := errors.AsType[*net.OpError](err)
		require.True(t, ok, err)
		require.Equal(t, op, e.Op)
	}
	b := make([]byte, 1)
	c, far := open(t, tcpPair)
	require.NoError(t, c.SetDeadline(time.Unix(1, 0)))
	_, err := c.Read(b)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	requireOp("read", err)

	require.NoError(t, c.SetDeadline(time.Time{}))
	require.NoError(t, far.(*net.TCPConn).SetLinger(0))
	require.NoError(t, far.Close())
	_, err = c.Read(b)
	require.True(t, errno.IsConnectionReset(err), err)
	requireOp("read", err)
	_, err = c.Write(b)
	require.True(t, errno.IsBrokenPipe(err) || errno.IsConnectionReset(err), err)
	requireOp("write", err)

	require.NoError(t, c.Close())
	_, err = c.Write(b)
	require.ErrorIs(t, err, net.ErrClosed)
	requireOp("write", err)

	c, far = open(t, tcpPair)
	require.NoError(t, c.CloseWrite())
	_, err = Wrap(far).Read(b)
	require.Equal(t, io.EOF, err)
}

// fill writes without waiting until a rest is left, and returns all that it has written.
func fill(t *testing.T, c *Conn) (written []byte) {
	for i := 0; ; i++ {
		piece := bytes.Repeat([]byte{byte(i)}, MaxTry/2-1)
		called, sent := c.TryWrite(func() {
			n, err := c.Write(piece)
			require.NoError(t, err)
			require.Len(t, piece, n)
			_, err = c.WriteBuffers(&net.Buffers{piece[:9], piece[9:]})
			require.NoError(t, err)
		})
		require.True(t, called)
		written = append(append(written, piece...), piece...)
		if !sent {
			return written
		}
	}
}

func TestTheRestOfATryGoesBeforeLaterBytes(t *testing.T) {
	for name, pair := range kinds {
		for way, finish := range map[string]func(*Conn) error{
			"Write": func(c *Conn) error {
				_, err := c.Write([]byte("end"))
				return err
			},
			"WriteBuffers": func(c *Conn) error {
				_, err := c.WriteBuffers(&net.Buffers{[]byte("e"), []byte("nd")})
				return err
			},
			"Flush": func(c *Conn) error {
				err := c.Flush()
				c.TryWrite(func() { _, _ = c.Write([]byte("end")) })
				return errors.Join(err, c.Flush())
			},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				c, far := open(t, pair)
				want := append(fill(t, c), "end"...)
				called, _ := c.TryWrite(func() { t.Error("a second rest would have no bound") })
				require.False(t, called)

				done := make(chan error)
				go func() { done <- errors.Join(finish(c), c.Close()) }()
				got, err := io.ReadAll(far)
				require.NoError(t, err)
				require.NoError(t, <-done)
				require.True(t, bytes.Equal(want, got))
			})
		}
	}
}

func TestATryDoesNotWaitForAWriteThatIsUnderWay(t *testing.T) {
	c, far := open(t, pipePair)
	go func() { _, _ = c.Write([]byte("ab")) }()
	_, err := far.Read(make([]byte, 1))
	require.NoError(t, err)
	called, _ := c.TryWrite(func() { t.Error("the bytes of two writers would mix") })
	require.False(t, called)
}

func TestTheRestHasABoundAndNothingFollowsAGap(t *testing.T) {
	c, _ := open(t, pipePair)
	_, sent := c.TryWrite(func() {
		_, err := c.Write(make([]byte, maxRest+1))
		require.ErrorIs(t, err, errRestTooLarge)
	})
	require.False(t, sent)
	require.ErrorIs(t, c.Flush(), errRestTooLarge)
	_, err := c.Write([]byte("x"))
	require.ErrorIs(t, err, errRestTooLarge)
}

func TestATransferAllocatesNothing(t *testing.T) {
	c, far := open(t, tcpPair)
	other, b := Wrap(far), make([]byte, 1)
	var wrote, read int
	require.Zero(t, testing.AllocsPerRun(100, func() {
		c.TryWrite(func() { wrote, _ = c.Write(b) })
		_ = c.Flush()
		read, _ = other.Read(b)
	}))
	require.Equal(t, 2, wrote+read)
}
