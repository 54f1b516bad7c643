package host

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The read of an old record takes a minute. The applier goes on meanwhile.
func TestWritesPassALongAnswer(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		for i := range 100 {
			putKey(t, h, fmt.Sprint("a", i))
		}
		old := h.KV().Rev()
		putKey(t, h, "a0")
		l.scans(h).slowGets.Store(true)
		var wg sync.WaitGroup
		began := time.Now()
		wg.Go(func() {
			q := &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), Revision: old}
			res, err := h.ProposeMessage(t.Context(), wire.KindTxn, &pb.TxnRequest{
				Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}})
			if assert.NoError(t, err) {
				assert.Len(t, res.Txn.Ops[0].Range.KVs, 100)
			}
			assert.GreaterOrEqual(t, time.Since(began), time.Minute)
		})
		time.Sleep(time.Second)
		putAndCompact(t, h) // removes the old record of a0
		assert.Less(t, time.Since(began), 10*time.Second)
		wg.Wait()
	})
}
