package host

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// differentOthers agree on another hash than that of the member that asks.
type differentOthers struct{ lanOthers }

func (o differentOthers) HashKV(
	ctx context.Context, url string, id cluster.ID, rev int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	response, err := o.lanOthers.HashKV(ctx, url, id, rev, compacted)
	if err == nil {
		response.Hash++
	}
	return response, err
}

// Beside an etcd, no alarm tells the member that heals whose data are wrong.
func TestAQuarantinedMemberGivesNoCopy(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		l.actAsEtcd(true)
		old := l.rigs[uint64(hs[1].MemberID())]
		restarted := &rig{t: t, disk: old.disk.Crash(1, vfstest.Loss{}), eng: old.eng.Crash(),
			others: differentOthers{lanOthers{l}}, checkAtStart: 1 << 30}
		_ = old.h.Stop() // the crash has closed its engine
		h := l.join(restarted)
		time.Sleep(10 * time.Second)
		require.True(t, h.Verdict().Quarantined)
		require.Empty(t, h.View().Alarms)

		var image bytes.Buffer
		err := h.WriteImage(t.Context(), func(uint64) {}, &image, true)
		require.ErrorIs(t, err, wire.ErrCorrupt)
		require.Zero(t, image.Len())
		require.NoError(t, hs[0].WriteImage(t.Context(), func(uint64) {}, &image, true))
	})
}
