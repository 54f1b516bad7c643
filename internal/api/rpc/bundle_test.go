package rpc

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
)

const bundled = 2000

// sendBundles sends messages of all sizes below bundled. Some are in no bundle.
func sendBundles(st grpc.ServerStream) error {
	var b Bundle
	for n := range bundled {
		text := pattern(n)
		alone := n%97 == 0 || !TakesBundles(st)
		if !alone && !b.Add([][]byte{[]byte(text[:n/2]), []byte(text[n/2:])}) && n < bundled-1 {
			continue
		}
		if b.Count() > 0 {
			if err := st.SendMsg(&b); err != nil {
				return err
			}
		}
		if alone {
			if err := st.SendMsg(text); err != nil {
				return err
			}
		}
	}
	return nil
}

func TestClientSeesNoBundles(t *testing.T) {
	withBoth(t, func(f *fixture) {
		for _, window := range []int32{firstWindow, 8 << 20} {
			c := f.client(grpc.WithStaticStreamWindowSize(window),
				grpc.WithStaticConnWindowSize(window))
			st := c.stream(f, "Bundles")
			var text string
			for n := range bundled {
				synctest.Wait() // the windows fill up
				require.NoError(f, st.RecvMsg(&text))
				require.True(f, text == pattern(n), "message of %d bytes", n)
			}
			require.Equal(f, io.EOF, st.RecvMsg(&text))
		}
	})
}
