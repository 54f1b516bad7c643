//go:build long

package rpc

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/gzip"
)

func compressedSize(f *fixture, text string) int {
	var compressed bytes.Buffer
	w, err := encoding.GetCompressor(gzip.Name).Compress(&compressed)
	require.NoError(f, err)
	_, err = w.Write([]byte(text))
	require.NoError(f, err)
	require.NoError(f, w.Close())
	return compressed.Len()
}

// A request of 2 KB can stand for 1 MB.
func TestDecompressionIsLimited(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c, large := f.client(), strings.Repeat("a", testMessageBytes)
		call := func() error {
			return c.call(f.Context(), "Echo", large, grpc.UseCompressor(gzip.Name))
		}
		free := maxFrameBytes + usualRatio*compressedSize(f, large)
		for range inflateBurst / (testMessageBytes - free) {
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
