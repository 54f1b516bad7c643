package rpc

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

func withHeaders(pairs ...string) func(*rawClient) {
	return func(r *rawClient) { r.call("Echo", pairs...) }
}

// withBlock opens a stream with encoded headers, which must not change the table of HPACK.
func withBlock(block string) func(*rawClient) {
	return func(r *rawClient) { r.openInParts(block, maxFrameBytes) }
}

func withBody(data string, pairs ...string) func(*rawClient) {
	return func(r *rawClient) { r.open("Echo", pairs...); r.end(data) }
}

func single(kind http2.FrameType, id uint32, payload string) func(*rawClient) {
	return func(r *rawClient) { r.send(kind, 0, id, payload) }
}

// onStream sends a frame n times, on a new stream whose handler reads nothing.
func onStream(n int, kind http2.FrameType, flags http2.Flags, payload string) func(*rawClient) {
	return func(r *rawClient) {
		r.open("Deaf")
		for range n {
			r.send(kind, flags, r.id, payload)
		}
	}
}

const idleStream = 9999

// attacks has broken and unusual frames. The result is "closed" with the code of GOAWAY, or else
// the outcome of the newest stream.
var attacks = []struct {
	name string
	play func(*rawClient)
	want string
}{
	{"GET", withHeaders(":method", "GET"), "405/13"},
	{"CONNECT to a method", withHeaders(":method", "CONNECT"), "405/13"},
	{"CONNECT to a host", withBlock("\x02\x07CONNECT\x01\x03a:1"), "415/3"},
	{"CONNECT with a protocol", withBlock("\x02\x07CONNECT\x86\x84\x01\x01a" +
		"\x00\x09:protocol\x09websocket"), "PROTOCOL_ERROR"},
	{"upgrade", withHeaders("connection", "upgrade", "upgrade", "h2c"), "PROTOCOL_ERROR"},
	{"push", onStream(1, http2.FramePushPromise, 4, word(2)+"\x83"), "closed PROTOCOL_ERROR"},
	{"not gRPC", withHeaders("content-type", "text/html"), "415/3"},
	{"subtype", withHeaders("content-type", "application/grpc+proto"), "200/0"},
	{"path without slash", withHeaders(":path", "t/Echo"), "200/12"},
	{"path with dots", withHeaders(":path", "/t/../t/Echo"), "200/12"},
	{"capitals", withHeaders("X", "a"), "PROTOCOL_ERROR"},
	{"line break", withHeaders("x", "a\r\nb"), "PROTOCOL_ERROR"},
	{"connection header", withHeaders("connection", "close"), "PROTOCOL_ERROR"},
	{"unknown pseudo-header", withHeaders(":x", "a"), "PROTOCOL_ERROR"},
	{"two hosts", withHeaders("host", "a", "host", "b"), "400/13"},
	{"bad base64", withHeaders("x-bin", "!"), "400/13"},
	{"padded base64", withHeaders("x", "a", "x-bin", "YQ=="), "200/0"},
	{"bad timeout", withHeaders("grpc-timeout", "-1S"), "400/13"},
	{"no time", withHeaders("grpc-timeout", "0n"), "200/4"},
	{"longest timeout", withHeaders("grpc-timeout", "99999999H"), "200/0"},
	{"unknown encoding", withHeaders("grpc-encoding", "x"), "200/12"},
	{"header bomb", withHeaders(slices.Repeat([]string{"x", "a"}, 1000)...), "FRAME_SIZE_ERROR"},
	{"no message", withBody(""), "200/13"},
	{"two messages", withBody(message("a") + message("b")), "200/13"},
	{"half a message", withBody(message("abc")[:6]), "200/13"},
	{"length of 4 GB", withBody("\x00\xff\xff\xff\xff"), "200/8"},
	{"compressed without encoding", withBody("\x01" + word(1) + "a"), "200/13"},
	{"bad gzip", withBody("\x01"+word(1)+"a", "grpc-encoding", "gzip"), "200/13"},
	{"unknown message flag", withBody("\x02" + word(1) + "a"), "200/13"},
	{"data after the end", onStream(2, http2.FrameData, 1, ""), "STREAM_CLOSED"},
	{"data beyond the window", onStream(4, http2.FrameData, 0, pattern(maxFrameBytes)),
		"FLOW_CONTROL_ERROR"},
	{"stream window too large", onStream(1, http2.FrameWindowUpdate, 0, word(maxWindow)),
		"FLOW_CONTROL_ERROR"},
	{"increment of zero", onStream(1, http2.FrameWindowUpdate, 0, word(0)), "closed PROTOCOL_ERROR"},
	{"trailers", onStream(1, http2.FrameHeaders, 5, "\x90"), "closed PROTOCOL_ERROR"},
	{"unknown frame", single(0x0b, 0, "abc"), ""},
	{"priority of an idle stream", single(http2.FramePriority, idleStream, word(0)+"a"), ""},
	{"dependency on itself", single(http2.FramePriority, idleStream, word(idleStream)+"a"),
		"closed PROTOCOL_ERROR"},
	{"reset of an idle stream", single(http2.FrameRSTStream, idleStream, word(8)), ""},
	{"data on an idle stream", single(http2.FrameData, idleStream, "a"), "closed PROTOCOL_ERROR"},
	{"lone continuation", single(http2.FrameContinuation, 1, ""), "closed PROTOCOL_ERROR"},
	{"short ping", single(http2.FramePing, 0, "a"), "closed FRAME_SIZE_ERROR"},
	{"long frame", single(0x0b, 0, pattern(maxFrameBytes+1)), "closed FRAME_SIZE_ERROR"},
	{"bad HPACK", single(http2.FrameHeaders, idleStream, "\x80"), "closed COMPRESSION_ERROR"},
	{"HPACK string of 2 MB", single(http2.FrameHeaders, idleStream, "\x00\xff\xff\xff\x7f"),
		"closed COMPRESSION_ERROR"},
	{"window too large", single(http2.FrameWindowUpdate, 0, word(maxWindow)),
		"closed FLOW_CONTROL_ERROR"},
	{"many settings", single(http2.FrameSettings, 0, strings.Repeat("abcdef", maxSettings+1)),
		"closed ENHANCE_YOUR_CALM" + string(errSettings)},
	{"continuation flood", func(r *rawClient) {
		r.write(frame(http2.FrameHeaders, 0, idleStream, "\x83") +
			strings.Repeat(frame(http2.FrameContinuation, 0, idleStream, ""), maxHeaderFrames))
	}, "closed ENHANCE_YOUR_CALM"},
	{"no header table, as nginx", func(r *rawClient) {
		r.set(http2.SettingHeaderTableSize, 0)
		r.call("Echo")
	}, "200/0"},
}

// allowedDifferences has the attacks that grpc-go answers in another way, with our reasons.
//
// Three things are never compared: the texts of errors, the times at which windows open, and the
// code with which a connection ends. grpc-go mostly closes it without GOAWAY.
var allowedDifferences = map[string]string{
	"stream window too large": "RFC 9113, 6.9.1, demands an error",
	"window too large":        "RFC 9113, 6.9.1, demands an error",
	"data on an idle stream":  "RFC 9113, 5.1, demands an error",
	"increment of zero":       "RFC 9113, 5.4.1, allows to end the whole connection",
	"CONNECT with a protocol": "RFC 8441, 3: it is malformed unless the server has offered it",
	"push":                    "RFC 9113, 8.4, demands an error",
	"dependency on itself":    "RFC 7540, 5.3.1, demands an error",
	"many settings":           "grpc-go has no limit",
	"continuation flood":      "grpc-go has no limit for empty frames",
}

func TestAttacks(t *testing.T) {
	for _, a := range attacks {
		t.Run(a.name, func(t *testing.T) {
			withBoth(t, func(f *fixture) {
				r := f.raw()
				a.play(r)
				pause(2 * leaveWithin)
				switch s := r.seen(); {
				case f.kind == standard && allowedDifferences[a.name] != "":
				case f.kind == standard && s.closed:
					require.Contains(f, a.want, "closed")
				case s.closed:
					require.Equal(f, a.want, "closed "+cmp.Or(s.goAway, "without GOAWAY"))
				default:
					require.Equal(f, a.want, r.newest().outcome)
					r.call("Echo")
					require.Equal(f, "200/0", r.newest().outcome, "the next call")
				}
			})
		})
	}
}

func TestTooManyStreams(t *testing.T) {
	withBoth(t, func(f *fixture) {
		r := f.raw()
		for range testStreams + 1 {
			r.open("Deaf")
		}
		require.Len(f, r.seen().answers, 1)
		require.Equal(f, "REFUSED_STREAM", r.newest().outcome)
	})
}

// inspect calls look for each connection.
func (f *fixture) inspect(look func(*conn)) {
	s := f.server.(*Server)
	s.unlessStopped(func() {
		for c := range s.conns {
			c.mu.Lock()
			defer c.mu.Unlock()
			look(c)
		}
	})
}

func TestRapidReset(t *testing.T) {
	with(t, lean, func(f *fixture) {
		r := f.raw()
		for range 3 * testStreams {
			r.call("Stuck")
			r.reset(r.id)
		}
		require.EqualValues(f, testStreams, f.running.Load())
		f.inspect(func(c *conn) { require.Empty(f, c.waiting) })
		r.call("Echo")
		close(f.release)
		pause(0)
		require.Equal(f, "200/0", r.newest().outcome)
	})
}

// One byte can stand for a long field in the table of HPACK. Errors must not repeat all of it.
func TestRefusalsAreShort(t *testing.T) {
	for _, name := range []string{"content-type", ":path", ":method", "grpc-timeout",
		"grpc-encoding"} {
		with(t, lean, func(f *fixture) {
			r, flood := f.unreading(), ""
			for range 500 {
				block := r.block("Echo", name, strings.Repeat("\xff", 3500))
				flood += frame(http2.FrameHeaders, http2.FlagHeadersEndHeaders, r.id, block)
			}
			r.write(flood)
			total := 0
			_ = r.socket.SetReadDeadline(time.Now().Add(time.Minute))
			for b, n := make([]byte, 32<<10), 1; n > 0; total += n {
				n, _ = r.socket.Read(b)
			}
			require.Less(f, total, 10*len(flood), name)
		})
	}
}

func TestClientThatReadsNoAcknowledgements(t *testing.T) {
	with(t, lean, func(f *fixture) {
		settings := frame(http2.FrameSettings, 0, 0, "")
		r := f.unreading()
		r.write(strings.Repeat(settings, 10_000)) // now the server waits in a write
		r.write(strings.Repeat(settings, maxOutput/len(settings)+1))
		pause(2 * leaveWithin)
		f.inspect(func(*conn) { f.Error("the connection is open") })
	})
}

func TestTinyWindows(t *testing.T) {
	withBoth(t, func(f *fixture) {
		r, want := f.raw(), message("0123456789")
		r.set(http2.SettingInitialWindowSize, 2)
		r.open("Echo")
		r.end(want)
		r.set(http2.SettingInitialWindowSize, 0) // the window is negative now
		for n := 1; n < 10; n++ {
			r.send(http2.FrameWindowUpdate, 0, r.id, word(1))
			require.Equal(f, want[:max(2, n)], r.newest().data)
		}
		r.set(http2.SettingInitialWindowSize, 6)
		require.Equal(f, answer{outcome: "200/0", data: want, ended: true}, r.newest())
	})
}

func TestPaddingIsGivenBack(t *testing.T) {
	withBoth(t, func(f *fixture) {
		r := f.raw()
		r.open("Echo")
		for b := range slices.Chunk([]byte(message(pattern(600))), 1) {
			r.send(http2.FrameData, http2.FlagDataPadded, r.id,
				"\xfe"+string(b)+strings.Repeat("\x00", 254))
		}
		r.end("")
		require.Equal(f, "200/0", r.newest().outcome)
	})
}
