package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client/namespace"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

func TestTheFirstListNamesTheHistory(t *testing.T) {
	c := cairntest.New(t).Client()
	c.KV = namespace.NewKV(c.KV, "ns/")
	f := c.Follower(follow.Config{Ranges: []follow.Range{follow.Prefix("app/")}})
	_, err := f.Poll(t.Context())
	require.NoError(t, err)
	require.Len(t, f.Position().History, 16)
	require.Equal(t, follow.Yes, f.Present().Contains(f.Position()))
}
