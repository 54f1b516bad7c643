package replica

import (
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// measureBusy is the time between two measurements while entries are applied. measureIdle is
	// the time without entries: other programs may fill the disk, too.
	measureBusy = 200 * time.Millisecond
	measureIdle = time.Second
)

// space is the part of Shared that knows how much space there is.
type space struct {
	quota      int64
	maxRequest int
	inUse      atomic.Int64
	diskSpace
	sabotage Sabotage
}

// Measured tells how many bytes of the database are in use.
func (s *space) Measured(inUse int64) { s.inUse.Store(inUse) }

// InUse is what Measured was told last.
func (s *space) InUse() int64 { return s.inUse.Load() }

// checkSpace decides about a write that lets the database grow by cost bytes.
func (s *Shared) checkSpace(cost int64, v *machine.View, done Check) Verdict {
	switch fits := s.fits(cost); {
	case cost == 0:
	case done < MeasureDisk && s.spendDisk(cost):
		return Verdict{Needs: MeasureDisk}
	case s.DiskFull():
		return Verdict{Err: wire.ErrNoSpace}
	case !fits && done < MeasureDatabase: // space may have become free since the last look
		return Verdict{Needs: MeasureDatabase}
	case !fits:
		return Verdict{Err: wire.ErrNoSpace, Alarm: s.noSpaceAlarm(v)}
	case v.NoSpace() && done < ReadAlarms: // the view may be old
		return Verdict{Needs: ReadAlarms}
	case v.NoSpace():
		return Verdict{Err: wire.ErrNoSpace}
	}
	return Verdict{}
}

// fits reports whether the database may grow by cost bytes. It compares the quota with the bytes in
// use, not with the size of the files: the engine deletes obsolete files a little later.
func (s *space) fits(cost int64) bool {
	return s.quota <= 0 || s.inUse.Load()+cost < s.quota || sabotage.On(s.sabotage.IgnoreQuota)
}

// noSpaceAlarm returns the alarm to propose after a write did not fit, or nil.
//
// The alarm stops all writes of the cluster, so one large write is no reason for it. The quota must
// have no space for a request of the largest size. Where requests may be large beside the quota, a
// quarter of the quota is space enough.
func (s *Shared) noSpaceAlarm(v *machine.View) *pb.AlarmRequest {
	if s.fits(min(int64(s.maxRequest), s.quota/4)) && !sabotage.On(s.sabotage.EagerAlarm) ||
		slices.Contains(v.Alarms, machine.Alarm{Member: s.id, Type: pb.AlarmType_NOSPACE}) {
		return nil
	}
	return &pb.AlarmRequest{
		Action:   pb.AlarmRequest_ACTIVATE,
		MemberID: uint64(s.id),
		Alarm:    pb.AlarmType_NOSPACE,
	}
}

// measurement is when the replica last asked how much space there is.
type measurement struct {
	at      time.Duration
	applied uint64
}

// due reports whether to ask again, and notes that.
func (m *measurement) due(now time.Duration, applied uint64) bool {
	if age := now - m.at; age < measureBusy || age < measureIdle && applied == m.applied {
		return false
	}
	*m = measurement{now, applied}
	return true
}
