package rpc

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

var sizes = []int{0, 1, maxFrameBytes - messageHead, maxFrameBytes, firstWindow - messageHead,
	firstWindow, testMessageBytes, 7}

func TestUnary(t *testing.T) {
	withBoth(t, func(f *fixture) {
		small := f.client(grpc.WithStaticStreamWindowSize(firstWindow),
			grpc.WithStaticConnWindowSize(firstWindow))
		var calls errgroup.Group
		for _, c := range []client{f.client(), small, small} {
			for _, n := range sizes {
				calls.Go(func() error { return c.call(f.Context(), "Echo", pattern(n)) })
			}
		}
		require.NoError(f, calls.Wait())
		err := small.call(f.Context(), "Echo", pattern(testMessageBytes+1))
		require.Equal(f, codes.ResourceExhausted, status.Code(err))
	})
}

func TestMoreBytesThanTheWindowOfTheConnection(t *testing.T) {
	with(t, lean, func(f *fixture) {
		c, text := f.client(), pattern(testMessageBytes)
		for range connWindow/testMessageBytes + 1 {
			require.NoError(f, c.call(f.Context(), "Echo", text))
		}
	})
}

func TestStream(t *testing.T) {
	withBoth(t, func(f *fixture) {
		for range 2 { // with EachRequest, and without
			st := f.client().stream(f, "Chat")
			go func() {
				for _, n := range sizes {
					_ = st.SendMsg(pattern(n)) // RecvMsg has the error
				}
				_ = st.CloseSend()
			}()
			var text string
			for _, n := range sizes {
				synctest.Wait() // the windows fill up
				require.NoError(f, st.RecvMsg(&text))
				require.True(f, text == pattern(n), "message of %d bytes", n)
			}
			require.Equal(f, io.EOF, st.RecvMsg(&text))
		}
	})
}

// No handler waits in RecvMsg after such a message, but the window must open again.
func TestRequestThatFillsTheWindow(t *testing.T) {
	with(t, lean, func(f *fixture) {
		st := f.client().stream(f, "Chat")
		for _, text := range []string{pattern(firstWindow - messageHead), "a"} {
			var answer string
			require.NoError(f, st.SendMsg(text))
			require.NoError(f, st.RecvMsg(&answer))
			require.True(f, answer == text)
		}
	})
}

func TestUnreadStreamHoldsUpNoCall(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c := f.client(grpc.WithStaticStreamWindowSize(firstWindow))
		c.stream(f, "Endless")
		synctest.Wait()
		require.Less(f, f.codec.held.Load(), int64(30))
		require.NoError(f, c.call(f.Context(), "Echo", pattern(100_000)))
	})
}

func TestCompressedRequests(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c, zip := f.client(), grpc.UseCompressor(gzip.Name)
		for _, n := range []int{0, 1, testMessageBytes} {
			require.NoError(f, c.call(f.Context(), "Echo", strings.Repeat("a", n), zip))
		}
		err := c.call(f.Context(), "Echo", strings.Repeat("a", testMessageBytes+1), zip)
		require.Equal(f, codes.ResourceExhausted, status.Code(err))
	})
}

func TestCancel(t *testing.T) {
	withBoth(t, func(f *fixture) {
		ctx, cancel := context.WithCancel(f.Context())
		done := f.client().begin(ctx, "Wait")
		require.EqualValues(f, 1, f.running.Load())
		cancel()
		require.Equal(f, codes.Canceled, status.Code(<-done))
		synctest.Wait()
		require.Zero(f, f.running.Load())
	})
}

func TestDeadline(t *testing.T) {
	withBoth(t, func(f *fixture) {
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		require.Equal(f, codes.DeadlineExceeded, status.Code(f.client().call(ctx, "Wait", "")))

		r := f.raw() // which does not reset its streams
		for _, method := range []string{"Deaf", "Chat", "Endless"} {
			r.open(method, "grpc-timeout", "1S")
		}
		pause(time.Second - 1)
		require.EqualValues(f, 3, f.running.Load())
		pause(1)
		require.Zero(f, f.running.Load())
	})
}

func TestMetadata(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c := f.client()
		for _, v := range []string{"a", "a", "b", strings.Repeat("~", 20_000), "a"} {
			var header, trailer metadata.MD
			ctx := metadata.AppendToOutgoingContext(f.Context(), "x", v, "x", "",
				"x-bin", "\x00\xff")
			err := c.call(ctx, "Echo", "", grpc.Header(&header), grpc.Trailer(&trailer))
			require.NoError(f, err)
			require.Equal(f, []string{v, ""}, header["x"])
			require.Equal(f, []string{"\x00\xff"}, trailer["x-bin"])
		}
		var header metadata.MD
		require.NoError(f, c.call(f.Context(), "Echo", "", grpc.Header(&header)))
		require.Empty(f, header["x"], "metadata of an earlier call")
	})
}

func TestStatus(t *testing.T) {
	withBoth(t, func(f *fixture) {
		const text = "100% \r\n☺"
		c := f.client()
		require.ErrorIs(f, c.call(f.Context(), "Fail", text), status.Error(codes.NotFound, text))
		details := status.Convert(c.call(f.Context(), "Details", text)).Details()
		require.Len(f, details, 1)
		require.Equal(f, text, details[0].(*wrapperspb.StringValue).Value)
		require.ErrorIs(f, c.call(f.Context(), "None", ""),
			status.Error(codes.Unimplemented, "unknown method None for service t"))
	})
}

// Java clients accept 8 KiB of headers, too. Clients close the connection if much more comes.
func TestLongStatusEndsNoOtherCall(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c := f.client(grpc.WithMaxHeaderListSize(8 << 10))
		other := c.begin(f.Context(), "Wait")
		for _, method := range []string{"Fail", "Details"} {
			require.Error(f, c.call(f.Context(), method, strings.Repeat("☺", 10_000)))
		}
		close(f.release)
		require.NoError(f, <-other)
	})
}

func TestMaxStreams(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c := f.client()
		var calls errgroup.Group
		for range 2 * testStreams {
			done := c.begin(f.Context(), "Wait")
			calls.Go(func() error { return <-done })
		}
		require.EqualValues(f, testStreams, f.running.Load())
		close(f.release)
		require.NoError(f, calls.Wait())
	})
}

func TestGracefulStop(t *testing.T) {
	withBoth(t, func(f *fixture) {
		c := f.client()
		done := c.begin(f.Context(), "Wait")
		stopped := make(chan bool, 1)
		go func() { f.server.GracefulStop(); stopped <- true }()
		pause(time.Minute)
		require.Empty(f, stopped)
		require.Equal(f, codes.Unavailable, status.Code(c.call(f.Context(), "Echo", "")))
		close(f.release)
		require.NoError(f, <-done)
		<-stopped
	})
}

func TestStop(t *testing.T) {
	withBoth(t, func(f *fixture) {
		done := f.client().begin(f.Context(), "Wait")
		f.server.Stop()
		require.Error(f, <-done)
		synctest.Wait()
		require.Zero(f, f.running.Load())
	})
}
