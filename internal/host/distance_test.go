package host

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (l *lan) delaySyncs(h *Host, d time.Duration) {
	l.rigs[uint64(h.MemberID())].fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: d})
}

// While others write, the log of the member with the slowest disk is never idle.
func TestTheSlowestMemberStillProposes(t *testing.T) {
	for slow, name := range []string{"the leader", "a follower"} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
				const syncTime = 10 * time.Millisecond
				l.delaySyncs(hs[slow], syncTime)
				var writers sync.WaitGroup
				defer writers.Wait()
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				writers.Go(func() {
					for ; ctx.Err() == nil; time.Sleep(syncTime / 3) {
						writers.Go(func() {
							q := &pb.PutRequest{Key: []byte("other")}
							_, _ = hs[2].ProposeMessage(ctx, wire.KindPut, q)
						})
					}
				})
				time.Sleep(5 * syncTime)
				for range 10 {
					began := time.Now()
					putKey(t, hs[slow], "own")
					require.Less(t, time.Since(began), 4*syncTime)
				}
			})
		})
	}
}

// A client hears of the end of a lease only after the revoke.
func TestRenewalsBesideALeaseThatEnds(t *testing.T) {
	for via, name := range []string{"the leader", "a follower"} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
				askThrough(t, hs[1], lanOthers{l})
				grantLease(t, hs[0], 1, 2)
				grantLease(t, hs[0], 2, 5)
				time.Sleep(2 * time.Second)
				ttls, err := hs[via].Renew(t.Context(), []int64{1, 2, 3})
				require.NoError(t, err)
				require.Equal(t, []int64{wire.LeaseEnding, 5, 0}, ttls)

				time.Sleep(200 * time.Millisecond)
				ttls, err = hs[via].Renew(t.Context(), []int64{1, 2, 3})
				require.NoError(t, err)
				require.Equal(t, []int64{0, 5, 0}, ttls)
				require.False(t, hasLease(hs[0], 1))
			})
		})
	}
}

func TestARenewalAtAFollowerNeedsNoHeartbeats(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		askThrough(t, hs[1], lanOthers{l})
		grantLease(t, hs[0], 1, 5)
		time.Sleep(time.Second)
		l.keep(func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgHeartbeat })
		began := time.Now()
		ttls, err := hs[1].Renew(t.Context(), []int64{1, 2})
		require.NoError(t, err)
		require.Equal(t, []int64{5, 0}, ttls)
		require.LessOrEqual(t, time.Since(began), 2*lanDelay)
	})
}

// A read that comes during a round gets the next one at once, also if nothing else happens.
func TestTheNextRoundOfReadsFollowsAtOnce(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		time.Sleep(10 * time.Millisecond) // between two ticks
		go func() { _ = hs[1].Read(t.Context()) }()
		time.Sleep(lanDelay)
		began := time.Now()
		require.NoError(t, hs[1].Read(t.Context()))
		require.LessOrEqual(t, time.Since(began), 8*lanDelay)
	})
}

// Between distant members, the loop wakes up for the next round before the last one has ended.
func TestADistantReadDoesNotWaitForAnEarlierRound(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		const distance = 20 * time.Millisecond
		l.keep(func(m *raftpb.Message) bool {
			late := m.GetType() == raftpb.MsgReadIndexResp && m.GetTo() == uint64(hs[1].MemberID())
			if late {
				time.AfterFunc(distance, func() { _ = hs[1].Process(t.Context(), m) })
			}
			return late
		})
		time.Sleep(10 * time.Millisecond)           // between two ticks
		require.NoError(t, hs[1].Read(t.Context())) // it shows the distance
		go func() { _ = hs[1].Read(t.Context()) }()
		time.Sleep(5 * lanDelay)
		began := time.Now()
		require.NoError(t, hs[1].Read(t.Context()))
		require.Less(t, time.Since(began), distance+distance/4)
	})
}

// An election needs a sync on each member, one after the other. No further one may interrupt it.
func TestEarlyElectionWithSlowDisks(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		l.isolate(hs[0])
		time.Sleep(time.Millisecond)
		for _, h := range hs[1:] {
			l.delaySyncs(h, 70*time.Millisecond)
			h.Down(hs[0].MemberID())
		}
		began := time.Now()
		nextLeader(hs)
		require.Less(t, time.Since(began), 500*time.Millisecond)
	})
}

// silentAt never gets an answer to a renewal from one member.
type silentAt struct {
	lanOthers
	silent *Host
}

func (o silentAt) Renew(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) ([]int64, error) {
	if h, _ := o.host(url); h != o.silent {
		return o.lanOthers.Renew(ctx, url, via, ids)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestARenewalDoesNotWaitForTheOldLeader(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		askThrough(t, hs[1], silentAt{lanOthers{l}, hs[0]})
		grantLease(t, hs[0], 7, 4)
		l.isolate(hs[0])
		for _, h := range hs[1:] {
			time.AfterFunc(time.Second/2, func() { h.Down(hs[0].MemberID()) })
		}
		ttl, err := renew(t.Context(), hs[1], 7)
		require.NoError(t, err)
		require.EqualValues(t, 4, ttl)
	})
}

func TestARenewalOutlastsTheRefusalOfTheOldLeader(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		askThrough(t, hs[2], lanOthers{l})
		grantLease(t, hs[0], 7, 60)
		l.isolate(hs[2])
		require.NoError(t, hs[0].MoveLeader(t.Context(), hs[1].MemberID()))
		time.AfterFunc(200*time.Millisecond, func() { l.keep(nil) })
		ttl, err := renew(t.Context(), hs[2], 7)
		require.NoError(t, err)
		require.EqualValues(t, 60, ttl)
	})
}

// The leader takes no writes until its successor begins the election.
func TestTransferRightAfterAMembershipChange(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		time.AfterFunc(50*time.Millisecond, holdApplier(hs[1]))
		began := time.Now()
		urls := []string{"http://x:1"}
		require.NoError(t, hs[0].UpdateMember(t.Context(), hs[2].MemberID(), urls))
		require.NoError(t, hs[0].MoveLeader(t.Context(), hs[1].MemberID()))
		require.Less(t, time.Since(began), 100*time.Millisecond)
	})
}
