package host

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// slowTxn returns a function that sends a txn with n ranges. Each range needs an old record, whose
// read takes a minute.
func slowTxn(t *testing.T, l *lan, h *Host) func(n int) (machine.Result, error) {
	for i := range 100 {
		putKey(t, h, fmt.Sprint("a", i))
	}
	q := &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), Revision: h.KV().Rev()}
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
	putKey(t, h, "a0")
	l.scans(h).slowGets.Store(true)
	return func(n int) (machine.Result, error) {
		return h.ProposeMessage(t.Context(), wire.KindTxn,
			&pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, n)})
	}
}

func TestWritesPassALongAnswer(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		send := slowTxn(t, l, h)
		var wg sync.WaitGroup
		began := time.Now()
		wg.Go(func() {
			if res, err := send(1); assert.NoError(t, err) {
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

// The answers fill the queue, and ask for hours of reads. The member does only the first read.
func TestLongAnswersEndWithTheRequestTimeout(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		send := slowTxn(t, l, h)
		var wg sync.WaitGroup
		began := time.Now()
		for range maxLongAnswers + 4 {
			wg.Go(func() {
				_, err := send(10)
				assert.Equal(t, wire.ErrTimeout, err)
			})
		}
		wg.Wait()
		putKey(t, h, "x")
		require.Less(t, time.Since(began), time.Minute+time.Second)
	})
}

// The txn has changed nothing. So the error must not say that it has taken effect.
func TestStopEndsALongAnswer(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		send := slowTxn(t, l, hs[1])
		var wg sync.WaitGroup
		wg.Go(func() {
			_, err := send(2)
			assert.Equal(t, wire.ErrStopped, err)
		})
		time.Sleep(time.Second)
		hs[1].Stop()
		wg.Wait()
	})
}

// The answers are from another database, so their state is outdated from the start.
func TestOnlyTheFirstReadUsesAnOutdatedState(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		q := &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), Revision: 1}
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
		for i, want := range []error{nil, wire.ErrAnswerUnreadable} {
			m, err := machine.Open(machine.Config{}, mem.New())
			require.NoError(t, err)
			c, err := wire.MessageCommand(1, wire.KindTxn,
				&pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, 1+i)})
			require.NoError(t, err)
			eff := machine.Effects{Postpone: true}
			require.NoError(t, m.Apply([]*raftpb.Entry{{Index: new(uint64(1)),
				Term: new(uint64(1)), Data: wire.AppendCommand(nil, c)}}, &eff))
			require.Equal(t, want, hs[0].readRecords(&longAnswer{records: m.Engine().View(),
				LongAnswer: replica.LongAnswer{Ticket: &hs[0].ticket().Ticket,
					Result: eff.Results[0], Moment: m.View().KV.Moment()}}))
		}
	})
}
