package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// withRecentEntries runs a cluster whose first entries are recent, and only on the disks.
func withRecentEntries(t *testing.T, test func(t *testing.T, hs []*Host)) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		for range 10 {
			propose(t, hs[0], wire.KindPut,
				&pb.PutRequest{Key: []byte("k"), Value: make([]byte, 500<<10)})
		}
		test(t, hs)
	})
}

func TestAFlushReleasesNoRecentEntries(t *testing.T) {
	withRecentEntries(t, func(t *testing.T, hs []*Host) {
		time.Sleep(time.Minute)
		for _, h := range hs {
			require.False(t, h.cfg.Log.Released(0))
		}
	})
}

func TestRecentEntriesKeepNoDamagedLog(t *testing.T) {
	withRecentEntries(t, func(t *testing.T, hs []*Host) {
		for _, h := range hs {
			renewed := make(chan struct{})
			h.life.spawn(func() {
				defer close(renewed)
				h.files.renewLog()
			})
			select {
			case <-renewed:
			case <-time.After(time.Minute):
				require.Fail(t, "a start would still read the damaged segment")
			}
		}
	})
}
