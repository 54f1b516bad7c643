//go:build long

package host

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A member whose database has failed applies nothing, so it must not go on to collect entries.
func TestFailedMemberTakesNoEntries(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		putKey(t, hs[0], "k")
		hs[1].fail(false, errors.New("input/output error"))
		time.Sleep(time.Second)
		before := hs[1].log.wal.Size().Written
		for range 50 {
			_, err := hs[0].ProposeMessage(t.Context(), wire.KindPut,
				&pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1<<19)})
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Second)
		require.Less(t, hs[1].log.wal.Size().Written-before, int64(1<<20))
	})
}

// Leases that end together do not wait for one scan after the other.
func TestManyLeasesEndTogether(t *testing.T) {
	inCluster(t, "a", func(t *testing.T, l *lan, hs []*Host) {
		for id := range int64(3000) {
			grantLease(t, hs[0], id+1, 5)
		}
		require.Equal(t, 3000, hs[0].View().Leases.Len())
		time.Sleep(6 * time.Second)
		require.Zero(t, hs[0].View().Leases.Len())
	})
}
