package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestTheClusterGoesOnBesideAFullDisk(t *testing.T) {
	for i, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
				full := l.rigs[uint64(hs[i].MemberID())]
				full.fs.Limit(10)
				for range 10 {
					putKey(t, hs[2], "k")
					time.Sleep(time.Second)
				}
				require.False(t, full.h.IsLeader())
				require.True(t, full.h.DiskFull())
				require.Equal(t, wire.ErrNoSpace, full.put("k", "refused"))
				require.Empty(t, hs[2].View().Alarms)

				full.fs.Clear()
				time.Sleep(2 * time.Second)
				require.NoError(t, full.put("k", "again"))
				require.EqualValues(t, 11, full.h.KV().Get("k").Meta().Version)
			})
		})
	}
}

func TestAllMembersOutlastFullDisks(t *testing.T) {
	for _, names := range []string{"a", "a b c"} {
		inCluster(t, names, func(t *testing.T, l *lan, hs []*Host) {
			for _, r := range l.rigs {
				r.fs.Limit(0)
			}
			_, err := hs[0].ProposeMessage(t.Context(), wire.KindPut,
				&pb.PutRequest{Key: []byte("k")})
			require.ErrorContains(t, err, "timed out", "the write may still take effect")
			for _, r := range l.rigs {
				r.fs.Clear()
			}
			time.Sleep(5 * time.Second)
			for _, h := range hs {
				putKey(t, h, "k")
			}
		})
	}
}

func TestAMemberThatWaitsForSpaceReadsAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		require.NoError(t, r.put("k", "1"))
		r.fs.Limit(10)
		require.Error(t, r.put("k", "2"))
		require.Equal(t, "1", r.get("k"))
		require.NoError(t, r.h.Stop())
	})
}
