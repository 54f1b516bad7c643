package peer

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestAMemberBelowTheLevelOfTheClusterIsRefused(t *testing.T) {
	for _, tc := range []struct {
		announced string // empty for an etcd
		cluster   wire.Level
		want      error
	}{
		{"2", wire.Level3, errOlderRelease},
		{"3", wire.Level3, nil},
		{"3", wire.Level4, errOlderRelease},
		{"4", wire.Level3, nil},
		{"4", wire.Level4, nil},
		{"", wire.Level4, nil},
	} {
		g, err := readGreeting(http.Header{headerLevel: {tc.announced}})
		require.NoError(t, err)
		own := &history.History{Level: tc.cluster, Log: history.Log{Since: 5}}
		require.Equal(t, tc.want, g.check(history.Position{History: own, Index: 9}), tc)
	}
}
