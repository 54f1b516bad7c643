package inspect

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestTheOwnersOfEndedLeasesAreForgotten(t *testing.T) {
	m, owners := apitest.NewMember(t), &access.Owners{}
	ann := access.Caller{User: "ann", Address: "10.0.0.1:4000"}
	for id := int64(1); id <= 4; id++ {
		m.Command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: id, TTL: 600})
		owners.Note(id, ann)
	}
	for id := int64(2); id <= 4; id++ {
		m.Command(wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: id})
	}
	synctest.Test(t, func(t *testing.T) {
		s := newServer(m)
		s.cfg.Owners, s.cfg.Latencies = owners, latency.NewSet()
		s.cfg.Size = func() int64 { return 0 }
		s.cfg.Report = func() *survey.Report { return &survey.Report{} }
		go s.Run(t.Context().Done())
		time.Sleep(2 * time.Minute)
	})
	require.Equal(t, &ann, owners.Of(1))
	for id := int64(2); id <= 4; id++ {
		require.Nil(t, owners.Of(id))
	}
}
