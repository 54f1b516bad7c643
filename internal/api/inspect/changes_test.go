package inspect

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/wire"
)

type lateMember struct {
	*apitest.Member
	caughtUp atomic.Bool
}

func (m *lateMember) CatchUp(context.Context) error {
	if m.caughtUp.Load() {
		return nil
	}
	return wire.ErrTimeout
}

func TestCatchingUpIsNoGrowthAndHasNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &lateMember{Member: apitest.NewMember(t)}
		s := newServer(m.Member)
		s.cfg.Past = archive.NewLocal(archive.LocalConfig{})
		s.cfg.Past.Start(m, true)
		defer s.cfg.Past.Stop()
		go s.Run(t.Context().Done())
		synctest.Wait()
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1000)})
		m.caughtUp.Store(true)
		time.Sleep(2500 * time.Millisecond)
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1007)})

		tree, err := s.Tree(t.Context(), &inspectpb.TreeRequest{})
		require.NoError(t, err)
		require.EqualValues(t, 7, tree.Total.Bytes-tree.Total.BytesBefore)
		page, err := s.History(t.Context(), &inspectpb.HistoryRequest{Key: []byte("k")})
		require.NoError(t, err)
		require.Equal(t, time.Now().UnixMilli(), page.Versions[0].Time)
		require.Zero(t, page.Versions[1].Time)
	})
}
