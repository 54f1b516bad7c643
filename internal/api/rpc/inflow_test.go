package rpc

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

func TestUnfinishedMessagesAreCounted(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r, m := f.raw(), message(pattern(1000))
		send := func(data string, want int) {
			r.send(http2.FrameData, 0, r.id, data)
			f.inspect(func(c *conn) { require.EqualValues(f, want, c.unreservedBytes) })
		}
		r.open("Echo")
		send(m[:300], newStreamBytes+300)
		send(m[300:], newStreamBytes+len(m)) // the handler waits for the end of the stream
		r.reset(r.id)
		send(m[:300], 0)
		r.open("Chat")
		send(m+m[:3], 3)
		send(m[3:], 0)
	})
}

func TestStreamsThatShareABuffer(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		for range 20 {
			r.open("Echo")
			r.send(http2.FrameData, 0, r.id, "\x00"+word(largeMessage))
		}
		waiting := func(want int) {
			f.inspect(func(c *conn) { require.Equal(f, want, c.waitingMessages()) })
		}
		waiting(19)
		pause(2 * time.Second)
		waiting(6) // 3 are in the pool for requests, and 11 in the unreserved memory
		other := f.pools().Requests.NewGrant("", nil)
		require.True(f, other.Ask(largeMessage, memory.Ordinary, nil), "others do not wait")
		other.Release()
		require.Empty(f, r.seen().answers)
		pause(memory.Grace + time.Second)
		waiting(0)
		require.Len(f, r.seen().answers, 6, "the others can arrive now")
	})
}

func TestAPauseOfTheProcessIsNoSilence(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		for range 20 {
			r.open("Echo")
			r.send(http2.FrameData, 0, r.id, "\x00"+word(largeMessage))
		}
		f.inspect(func(c *conn) { require.True(f, c.reviewTimer.Stop()) })
		pause(time.Minute)
		f.inspect(func(c *conn) { c.review(time.Minute) })
		pause(time.Second) // TCP may need some time to send the lost bytes again
		f.inspect(func(c *conn) { require.Equal(f, 19, c.waitingMessages()) })
		require.Empty(f, r.seen().answers)
		pause(memory.Grace + 2*time.Second)
		require.Len(f, r.seen().answers, 6, "the client's own silence counts")
	})
}

func TestOneFrameMayTakeLong(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		for range 20 {
			r.open("Echo")
			r.send(http2.FrameData, 0, r.id, "\x00"+word(largeMessage))
		}
		for b := range slices.Chunk([]byte(frame(http2.FrameData, 0, 3, pattern(6000))), 100) {
			r.write(string(b))
			pause(time.Second)
		}
		require.Empty(f, r.seen().answers)
	})
}

func TestTooManyFramesEndTheConnection(t *testing.T) {
	for name, one := range map[string]string{
		"pings":    frame(http2.FramePing, http2.FlagPingAck, 0, "12345678"),
		"settings": frame(http2.FrameSettings, 0, 0, ""),
		"resets":   frame(http2.FrameRSTStream, 0, 3, word(8)),
		"windows":  frame(http2.FrameWindowUpdate, 0, 0, word(1)),
		"priority": frame(http2.FramePriority, 0, 3, word(0)+"a"),
		"no data":  frame(http2.FrameData, 0, 3, ""),
		"padding":  frame(http2.FrameData, http2.FlagDataPadded, 3, "\x64"+pattern(100)),
		"ends":     frame(http2.FrameData, http2.FlagDataEndStream, 3, ""),
	} {
		with(t, lean, func(f *fixture) {
			r := f.raw()
			r.open("Deaf")
			r.write(strings.Repeat(one, firstFrames-10))
			require.Empty(f, r.seen().goAway, name)
			r.write(strings.Repeat(one, 20))
			require.Contains(f, r.seen().goAway, string(errFlood), name)
		})
	}
}

func TestCallsEarnTheirFrames(t *testing.T) {
	for name, call := range map[string]func(*rawClient){
		"an empty last frame": func(r *rawClient) { r.open("Deaf"); r.end("") },
		"a canceled call":     func(r *rawClient) { r.call("Wait"); r.reset(r.id) },
		"acknowledgements": func(r *rawClient) {
			r.open("Endless")
			r.write(strings.Repeat(frame(http2.FrameWindowUpdate, 0, 0, word(1)), 15))
		},
	} {
		with(t, lean, func(f *fixture) {
			r := f.raw()
			f.inspect(func(c *conn) { c.framesLeft = 2 })
			for range 20 {
				call(r)
			}
			require.Empty(f, r.seen().goAway, name)
		})
	}
}

// FuzzInflow: whatever clients send while memory is short, each connection counts exactly what its
// streams hold. The fixture checks that the pools are empty in the end.
func FuzzInflow(f *testing.F) {
	f.Add([]byte{0, 0, 250, 0, 0, 250, 0, 1, 20, 1, 0, 255, 2, 0, 3, 3, 0, 0, 4, 1, 0, 2, 0, 40})
	f.Add(append(slices.Repeat([]byte{0, 0, 240, 0, 1, 70, 1, 1, 255, 0, 2, 60}, 20), 2, 0, 20))
	f.Fuzz(func(t *testing.T, steps []byte) {
		withGuard(t, 0, func(f *fixture) {
			clients := []*rawClient{f.raw(), f.raw(), f.raw(), f.raw(), f.raw()}
			for step := range slices.Chunk(steps[:min(len(steps)/3, 100)*3], 3) {
				r, value := clients[step[1]%5], int(step[2])
				switch id := min(r.id, 3+2*uint32(step[1]/5)); step[0] % 5 {
				case 0:
					r.open([]string{"Echo", "Chat", "Deaf"}[value%3])
					r.send(http2.FrameData, 0, r.id, "\x00"+word(uint32(1000*value)))
				case 1:
					r.send(http2.FrameData, 0, id, strings.Repeat("\x00\x00\x01\x01", 16*value))
				case 2:
					pause(time.Duration(value) * time.Second)
				case 3:
					r.reset(id)
				case 4:
					r.send(http2.FrameData, http2.FlagDataEndStream, id, "")
				}
				f.inspect(func(c *conn) {
					var unreserved, reserved int64
					for _, s := range c.streams {
						unreserved += s.unreservedBytes
						if s.hasMemory() {
							reserved += s.arrival.size
						}
					}
					require.Equal(f, unreserved, c.unreservedBytes)
					require.Equal(f, reserved, c.small.reservedBytes+c.large.reservedBytes)
				})
			}
		})
	})
}
