package host

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (e rigEngine) Weigh(context.Context) error {
	if e.r.dead.Load() > 0 {
		time.Sleep(3 * time.Second) // real time: never, only a test in synctest has dead bytes
		e.r.dead.Store(0)
	}
	return nil
}

func (rigEngine) UseTally(*engine.Tally) {}

// At a start, compacted records count again until they are weighed, so the database can look full.
func TestOnlyADatabaseThatIsReallyFullMakesAnAlarmTheMembersOwn(t *testing.T) {
	for _, full := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			defer func() { require.NoError(t, r.h.Stop()) }()
			propose(t, r.h, wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
				MemberID: uint64(r.h.MemberID()), Alarm: pb.AlarmType_NOSPACE})
			r.quota = 100 << 20
			r.dead.Store(r.quota)
			if full {
				r.live.Store(r.quota)
			}
			r.crash()
			time.Sleep(quota.Calm)
			r.live.Store(0)
			time.Sleep(3 * quota.Calm)
			require.Equal(t, !full, r.h.View().NoSpace(), "full: %v", full)
		})
	}
}
