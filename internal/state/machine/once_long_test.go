//go:build long

package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// A write that may be among the forgotten ones is refused.
func TestForgottenWrites(t *testing.T) {
	r := newRepeater(t, 3)
	old := requestid.ID{Client: 1, Number: 1, Since: r.m.View().KV.Rev()}
	require.NoError(t, r.write(old, false, putOf("k", 0)).Err)
	for n := range uint64(2000) { // more than deleted at once
		id := requestid.ID{Client: 2, Number: n + 1, Since: r.m.View().KV.Rev()}
		require.NoError(t, r.write(id, false, putOf("k", 0)).Err)
	}
	rev := r.m.View().KV.Rev()
	for _, again := range []bool{false, true} {
		require.Equal(t, wire.ErrForgotten, r.write(old, again, putOf("k", 0)).Err)
	}
	require.Equal(t, rev, r.m.View().KV.Rev())
	unknown := requestid.ID{Client: 3, Number: 1}
	require.NoError(t, r.write(unknown, false, putOf("k", 0)).Err, "the first write of a new client")
	unknown = requestid.ID{Client: 3, Number: 2}
	require.Equal(t, wire.ErrForgotten, r.write(unknown, true, putOf("k", 0)).Err)
}

// A write of the largest size that a member accepts can be repeated.
func TestRepeatOverhead(t *testing.T) {
	size := func(kind wire.Kind, body []byte) int {
		return wire.CommandSize(&wire.Command{ID: 1 << 63, Kind: kind, Body: body, User: "user"})
	}
	for _, n := range []int{0, 100, 127, 128, 16_383, 16_384, 2 << 20, 1 << 28} {
		body := make([]byte, n)
		require.LessOrEqual(t, size(wire.KindV2, RepeatBody(wire.KindDeleteRange, body)),
			size(wire.KindDeleteRange, body)+RepeatOverhead, n)
	}
}
