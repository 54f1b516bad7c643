//go:build long

package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

// A request of 1 KB can stand for 1 MB.
func TestDecompressionIsLimited(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c, large := f.client(), strings.Repeat("a", testMessageBytes)
		call := func() error {
			return c.call(f.Context(), "Echo", large, grpc.UseCompressor(gzip.Name))
		}
		for range inflateBurst / testMessageBytes {
			require.NoError(f, call())
		}
		require.ErrorContains(f, call(), errInflated.Error())
		require.NoError(f, c.call(f.Context(), "Echo", large))
		usual := pattern(100_000)
		require.NoError(f, c.call(f.Context(), "Echo", usual, grpc.UseCompressor(gzip.Name)))
		pause(time.Second)
		require.NoError(f, call())
	})
}
