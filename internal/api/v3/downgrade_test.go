package v3

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/membershippb"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestNoDowngradeBelowTheOldestMember(t *testing.T) {
	m := newMember(t)
	s := &maintenanceServer{Maintenance: m, service: newTestServer(t, m, nil).interceptor.service}
	check := func(from, to string) error {
		m.must(t, wire.KindClusterVersionSet, &membershippb.ClusterVersionSetRequest{Ver: from})
		_, err := s.downgradeTarget(t.Context(), to)
		return err
	}
	require.ErrorIs(t, check("3.5.0", "3.4"), wire.ErrInvalidDowngradeTargetVersion)
	require.NoError(t, check("3.6.0", "3.5"))
}
