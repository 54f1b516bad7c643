package registry

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheIDOfATurnStaysTheSame(t *testing.T) {
	require.EqualValues(t, int64(0x76574c0b2ccd0b17), turnID("web"))
}

func TestWhoMayHaveDiedOfAChange(t *testing.T) {
	type list = map[string]int64
	const changed = 10
	before := list{"a:1": 2, "b:1": 3}
	require.Empty(t, missingSince(changed, before, before), "nobody has tried the change")
	require.Equal(t, "a:1", missingSince(changed, before, list{"b:1": 3}))
	require.Empty(t, missingSince(changed, before, list{"b:1": 11}), "b:1 works with the change")
	require.Empty(t, missingSince(changed, before, list{"b:1": 3, "c:1": 11}), "c:1 replaces a:1")
	require.Empty(t, missingSince(changed, nil, list{"b:1": 3}), "the old list is compacted")
}
