package v3

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire/callstream"
)

// openCalls opens a call stream as the user ann, and waits until the server has accepted it.
func (s *site) openCalls(t *testing.T) (grpc.ClientStream, error) {
	st, err := s.conn.NewStream(metadata.AppendToOutgoingContext(t.Context(), "token", "ann"),
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, callstream.Method,
		grpc.ForceCodec(bytesCodec{}))
	require.NoError(t, err)
	return st, st.RecvMsg(new([]byte))
}

func encodeCall(method uint8, request []byte) []byte {
	return append(callstream.AppendCall(nil, 1, method, len(request)), request...)
}

func TestCallStreamChecksEachCall(t *testing.T) {
	m := newMember(t)
	m.addUsers(t)
	st, err := newSite(t, m).openCalls(t)
	require.NoError(t, err)
	for key, want := range map[string]codes.Code{"a/x": codes.OK, "z/x": codes.PermissionDenied} {
		request := "\x0a\x03" + key
		for method, request := range map[uint8]string{
			callstream.Range:       request,
			callstream.Put:         request,
			callstream.DeleteRange: request,
			callstream.Txn:         "\x12\x07\x12\x05" + request, // one put
		} {
			require.NoError(t, st.SendMsg(encodeCall(method, []byte(request))))
			var b []byte
			require.NoError(t, st.RecvMsg(&b))
			var got []codes.Code
			require.NoError(t, callstream.Answers(b, func(a callstream.Answer) {
				got = append(got, codes.Code(a.Code))
			}))
			require.Equal(t, []codes.Code{want}, got, "method %d, key %s", method, key)
		}
	}
}

func TestCallStreamHasBounds(t *testing.T) {
	s := newSite(t, newMember(t))
	for want, message := range map[codes.Code][]byte{
		codes.InvalidArgument:   encodeCall(callstream.Put, make([]byte, callstream.MaxRequest+1)),
		codes.ResourceExhausted: make([]byte, callstream.MaxMessage+1),
	} {
		st, err := s.openCalls(t)
		require.NoError(t, err)
		if err := st.SendMsg(message); err != nil {
			require.ErrorIs(t, err, io.EOF) // RecvMsg has the reason
		}
		require.Equal(t, want, status.Code(st.RecvMsg(new([]byte))))
	}
	for range maxCallStreams {
		_, err := s.openCalls(t)
		require.NoError(t, err)
	}
	_, err := s.openCalls(t)
	require.ErrorContains(t, err, "too many requests")
}

// The goroutine of the stream takes a call only while it has none.
func TestACallThatWaitsHoldsUpNeitherLaterCallsNorItsOwnAnswerAtTheEnd(t *testing.T) {
	m := newMember(t)
	m.addUsers(t)
	st, err := newSite(t, m).openCalls(t)
	require.NoError(t, err)
	nextCode := func() (code codes.Code) {
		var b []byte
		require.NoError(t, st.RecvMsg(&b))
		require.NoError(t, callstream.Answers(b, func(a callstream.Answer) {
			code = codes.Code(a.Code)
		}))
		return code
	}
	m.mu.Lock() // no write gets its result
	require.NoError(t, st.SendMsg(encodeCall(callstream.Put, []byte("\x0a\x03a/x"))))
	for range 3 {
		require.NoError(t, st.SendMsg(encodeCall(callstream.Put, []byte("\x0a\x03z/x"))))
		require.Equal(t, codes.PermissionDenied, nextCode())
	}
	require.NoError(t, st.CloseSend())
	m.mu.Unlock()
	require.Equal(t, codes.OK, nextCode())
	require.ErrorIs(t, st.RecvMsg(new([]byte)), io.EOF)
}
