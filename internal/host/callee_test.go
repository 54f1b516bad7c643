package host

import (
	"os"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// callRenew renews leases as a stream of calls does.
func callRenew(h *Host, ids ...int64) (ttlSeconds []int64, err error) {
	answered := make(chan struct{})
	CalleeOf(h).Renew(wire.Forwarder{}, ids, func(ttls []int64, refusal error) {
		ttlSeconds, err = ttls, refusal
		close(answered)
	})
	CalleeOf(h).Work()
	<-answered
	return ttlSeconds, err
}

func TestOnlyTheLeaderConfirmsTheRenewalsOfACall(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		leader, other := hs[0], hs[1]
		grantLease(t, leader, 1, 60)
		began := time.Now()
		ttls, err := callRenew(leader, 1, 2)
		require.NoError(t, err)
		require.Equal(t, []int64{60, 0}, ttls)
		require.Less(t, time.Since(began), time.Millisecond, "it has waited for a tick")

		_, err = callRenew(other, 1)
		require.Equal(t, wire.ErrNotLeader, err)

		require.True(t, leader.renewing.TryAcquire(maxRenewing), "an answered call keeps its room")
		_, err = callRenew(leader, 1)
		require.Equal(t, wire.OverloadLeaseRequests, err)
		leader.renewing.Release(maxRenewing)

		// The round of the call learns of a new leader first.
		time.Sleep(time.Millisecond)
		require.NoError(t, NewInbox(leader).Add(t.Context(), &raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), Term: new(leader.Term() + 1),
			From: new(uint64(other.MemberID())), To: new(uint64(leader.MemberID()))}))
		require.True(t, leader.IsLeader())
		_, err = callRenew(leader, 1)
		require.Error(t, err)
		require.True(t, leader.renewing.TryAcquire(maxRenewing), "a refused call keeps its room")
	})
}

func TestACallGetsTheReportOfARequest(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, _ *lan, hs []*Host) {
		h := hs[1]
		call := func() (w cluster.Witness, err error) {
			synctest.Wait()
			CalleeOf(h).Witness(func(report cluster.Witness, refusal error) {
				w, err = report, refusal
			})
			CalleeOf(h).Work()
			return w, err
		}
		got, err := call()
		require.NoError(t, err)
		want, err := h.Witness(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, got)

		require.NoError(t, h.Stop())
		_, err = call()
		require.Equal(t, ErrStopping, err)
	})
}

// Raft panics if its state is broken, and net/http recovers on the goroutine of a stream of calls.
func TestAPanicOfARoundEndsTheProcess(t *testing.T) {
	const isChild, reason = "CAIRN_TEST_PANICKING_ROUND", "the log is out of range"
	if os.Getenv(isChild) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), isChild+"=1")
		output, err := child.CombinedOutput()
		require.Error(t, err, "the member lives on without rounds")
		require.Contains(t, string(output), "panic: "+reason)
		return
	}
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t).h
		synctest.Wait()
		h.loopBox.add(onLoop{func(*replica.Replica) { panic(reason) }})
		defer func() {
			_ = recover()
			os.Exit(0)
		}()
		CalleeOf(h).Work()
	})
}
