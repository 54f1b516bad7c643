package listener

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

// However the server cuts its writes, the listener removes and adds only whole frames, and adds
// none within a list of headers.
func TestFramesForTheClient(t *testing.T) {
	settings := appendFrame(nil, frameSettings, 0, nil)
	headers := appendFrame(nil, frameHeaders, 9, []byte("ab"))
	more := appendFrame(nil, frameContinuation, 9, []byte("cd"))
	more[4] = flagEndHeaders
	data := appendFrame(nil, frameData, 9, make([]byte, 20))
	window := func(id uint32) []byte { return appendFrame(nil, frameWindow, id, word(7)) }
	for size := 1; size < 70; size++ {
		s := newSide(t, 4<<20)
		for _, id := range []uint32{1, 3} { // the connection gets the memory for one of them
			s.head(id, false)
			require.NoError(t, s.framer.WriteData(id, false, append([]byte{0}, word(1e6)...)))
		}
		require.NoError(t, s.send())
		var got []byte
		write := func(frames ...[]byte) {
			for part := range slices.Chunk(bytes.Join(frames, nil), size) {
				got = append(got, s.f.filter(part)...)
			}
		}
		write(settings, window(3), window(1), data, headers)
		require.NoError(t, s.framer.WriteRSTStream(1, http2.ErrCodeCancel))
		require.NoError(t, s.send())
		write(more, data)
		require.Equal(t, slices.Concat(settings, window(1), data, headers, more, window(3), data),
			got)
	}
}

// FuzzFrames: whatever a client sends, the pieces in which it comes do not change what is counted,
// and the end of the connection releases all of it.
func FuzzFrames(f *testing.F) {
	open := appendFrame(nil, frameHeaders, 1, nil)
	f.Add(appendFrame(slices.Clone(open), frameData, 1, message(1 << 17)[:50]))
	f.Add(appendFrame(slices.Clone(open), frameData, 1, append(message(3), message(9)[:7]...)))
	f.Fuzz(func(t *testing.T, b []byte) {
		b = b[:min(len(b), 4<<10)] // too short for shed
		whole, cut := newSide(t, 1<<30), newSide(t, 1<<30)
		cut.out.Write(b)
		_, err := whole.f.scan(cut.out.Bytes())
		require.Equal(t, err, cut.send())
		require.Len(t, cut.f.streams.all(), len(whole.f.streams.all()))
		for id, s := range whole.f.streams.all() {
			require.Equal(t, s.got, cut.f.streams.get(id).got)
		}
		cut.f.conn.addr.end()
		require.Zero(t, cut.b.used)
		require.Zero(t, cut.f.loose)
	})
}
