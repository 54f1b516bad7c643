package locks

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestLeaderFieldsMerge(t *testing.T) {
	sub := func(b []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), b)
	}
	k := leaderKey{name: []byte("n"), rev: 7}
	who, _, err := leaderField(append(sub(k.bytes()),
		sub((&leaderKey{key: []byte("k"), rev: 8}).bytes())...))
	require.NoError(t, err)
	require.Equal(t, leaderKey{name: []byte("n"), key: []byte("k"), rev: 8}, who)
	_, _, err = leaderField(sub([]byte{1}))
	require.Equal(t, wire.Malformed(), err)
	_, _, err = leaderField(nil)
	require.Equal(t, codes.Unknown, status.Code(err))
}

func TestStripCode(t *testing.T) {
	for _, c := range []struct {
		err  error
		code codes.Code
	}{
		{nil, codes.OK}, {wire.ErrLeaseNotFound, codes.Unknown}, {errSessionExpired, codes.Unknown},
		{errors.New("x"), codes.Unknown},
		{context.Canceled, codes.Canceled}, {context.DeadlineExceeded, codes.DeadlineExceeded},
		{status.Error(codes.Unavailable, "transport is closing"), codes.Unavailable},
	} {
		got := stripCode(c.err)
		require.Equal(t, c.code, status.Code(got), "%v", c.err)
		if c.err != nil {
			require.Contains(t, got.Error(), status.Convert(c.err).Message())
		}
	}
}
