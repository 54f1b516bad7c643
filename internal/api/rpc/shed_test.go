package rpc

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

// gRPC repeats a call after REFUSED_STREAM. A call whose handler may have acted would have its
// effect twice.
func TestOnlyAStreamWithoutAWholeMessageIsRefused(t *testing.T) {
	whole := message(pattern(15_000))
	for code, data := range map[http2.ErrCode]string{
		http2.ErrCodeInternal:      whole,
		http2.ErrCodeRefusedStream: "\x00" + word(largeMessage) + whole[messageHead:],
	} {
		withGuard(t, 0, func(f *fixture) {
			r := f.raw()
			var streams []uint32
			for range 250 {
				r.open("Deaf")
				streams = append(streams, r.id)
			}
			require.Empty(f, r.seen().answers)
			for _, id := range slices.Backward(streams) { // the newest streams are shed first
				if r.send(http2.FrameData, 0, id, data); len(r.seen().answers) > 0 {
					break
				}
			}
			require.Equal(f, code.String(), r.newest().outcome)
		})
	}
}
