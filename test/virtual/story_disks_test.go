//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/virtual"
)

// littleSpace is less than the reserve of a disk.
const littleSpace = 100 << 20

func TestALeaderWithABadDiskGivesUp(t *testing.T) {
	const slow = 200 * time.Millisecond
	for name, fault := range map[string]func(*virtual.Member){
		"log hangs":    func(m *virtual.Member) { m.SlowLog(virtual.Hang) },
		"disk hangs":   func(m *virtual.Member) { m.SlowDisk(virtual.Hang) },
		"log is slow":  func(m *virtual.Member) { m.SlowLog(slow) },
		"disk is slow": func(m *virtual.Member) { m.SlowDisk(slow) },
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, virtual.Features{}, func(t *testing.T, s *story) {
				l := s.load(impatient, s.Members...)
				leader, others, from := s.Leader(), s.Followers(), l.Now()
				fault(leader)
				gaveUp := s.await("it gives up", func() bool { return !leader.Leads() })
				require.Less(t, gaveUp, 1500*time.Millisecond)
				require.Less(t, gaveUp+s.resumed(others...), 2*time.Second)
				via := []string{others[0].Name, others[1].Name}
				l.GoesOn(5, via...)
				require.Less(t, l.Gap(from, via...), 2*time.Second)

				// The disk now belongs to a follower, and delays nobody else.
				from = l.Now()
				time.Sleep(3 * time.Second)
				require.False(t, leader.Leads())
				require.Less(t, l.Gap(from, via...), 500*time.Millisecond)
				for _, write := range l.Writes(from, via...) {
					require.Less(t, write.Ret-write.Call, 50*time.Millisecond)
				}

				s.Repair()
				require.Less(t, s.resumed(leader), time.Second)
				s.finish(l)
			})
		})
	}
}

// Nobody restarts the member, or disarms an alarm. No acknowledged write is lost.
func TestAFullDiskStopsOnlyItsMember(t *testing.T) {
	for name, row := range map[string]struct {
		leads bool
		fill  func(*virtual.Member, uint64)
	}{
		"leader":           {true, (*virtual.Member).FillDisk},
		"leader's log":     {true, (*virtual.Member).FillLogDisk},
		"follower":         {false, (*virtual.Member).FillDisk},
		"a follower's log": {false, (*virtual.Member).FillLogDisk},
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, virtual.Features{}, func(t *testing.T, s *story) {
				l, full := s.load(impatient, s.Members...), s.Followers()[0]
				if row.leads {
					full = s.Leader()
				}
				well, own := s.others(full)[0], s.at(full)
				row.fill(full, 0)
				s.logged(full, "the member waits for space")
				l.GoesOn(5, well.Name)

				_, err := own.Put(s.ctx, "refused", "")
				require.ErrorIs(t, err, rpctypes.ErrNoSpace)
				s.get(own, "any", clientv3.WithSerializable())
				_, err = pb.NewKVClient(own.ActiveConnection()).Range(s.within(time.Second),
					&pb.RangeRequest{Key: []byte("any")})
				require.Equal(t, codes.Unavailable, status.Code(err), err)

				_, health := full.Get("/health")
				require.Contains(t, health, "DISK FULL")
				_, health = well.Get("/health")
				require.Contains(t, health, `"true"`)
				alarms, err := s.at(well).AlarmList(s.ctx)
				require.NoError(t, err)
				require.Empty(t, alarms.Alarms)

				s.Repair()
				s.resumed(full)
				full.Crash()
				s.start(full)
				s.finish(l)
			})
		})
	}
}

func TestCairnsClientAvoidsANearlyFullDisk(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		sick := s.Followers()[0]
		sick.FillDisk(littleSpace)
		s.logged(sick, "the disk is nearly full")
		k := s.Cairn(s.URLs()...)
		for i := range 300 {
			r, err := k.Put(s.ctx, "k", "")
			require.NoError(t, err)
			require.EqualValues(t, i+2, r.Header.Revision)
		}
	})
}

func TestAVoterWithANearlyFullDiskKeepsItsPlace(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		sick, spare := s.Followers()[0], s.Members[3]
		s.logged(spare, "it is a spare")
		sick.FillDisk(littleSpace)
		s.logged(sick, "the disk is nearly full")
		time.Sleep(3 * virtual.ReplaceAfter)
		require.NotContains(t, s.log(spare).String(), "starting local member")

		sick.Isolate()
		s.logged(spare, "ready to serve")
	})
}
