package replica

import (
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/quota"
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
	flushed    atomic.Int64 // the part of inUse that is compressed already
	raised     atomic.Bool  // quota.Facts.Own
	unweighed  atomic.Bool  // quota.Facts.Unweighed
	diskSpace
	indexMemory
	sabotage Sabotage
}

// Measured tells how many bytes of the database are in use.
func (s *space) Measured(inUse int64) { s.MeasuredUnflushed(inUse, 0) }

// MeasuredUnflushed is Measured for an engine that compresses. A flush may shrink the unflushed
// part of inUse.
func (s *space) MeasuredUnflushed(inUse, unflushed int64) {
	s.flushed.Store(inUse - unflushed)
	s.inUse.Store(inUse)
}

// SetUnweighed tells whether Measured may count the records that an earlier run has compacted.
func (s *space) SetUnweighed(unweighed bool) { s.unweighed.Store(unweighed) }

// InUse is what Measured was told last.
func (s *space) InUse() int64 { return s.inUse.Load() }

// Flushed is the part of InUse that no flush makes smaller.
func (s *space) Flushed() int64 { return s.flushed.Load() }

// checkSpace decides about a write that lets the database grow by cost bytes.
func (s *Shared) checkSpace(cost int64, v *machine.View, done Check) Verdict {
	switch {
	case cost == 0:
	case done < MeasureDisk && s.spendDisk(cost):
		return Verdict{Needs: MeasureDisk}
	case s.DiskFull():
		return Verdict{Err: wire.ErrNoSpace}
	case done < MeasureDatabase && !s.HasRoom(cost, v): // space may have become free
		return Verdict{Needs: MeasureDatabase}
	case !s.FitsFlushed(cost) || s.Index(v).Full():
		return Verdict{Err: wire.ErrNoSpace, Alarm: s.noSpaceAlarm(v)}
	case v.NoSpace() && done < ReadAlarms: // the view may be old
		return Verdict{Needs: ReadAlarms}
	case v.NoSpace():
		return Verdict{Err: wire.ErrNoSpace}
	}
	return Verdict{}
}

// room has the bytes in use, not the size of the files: the engine frees the space of deleted
// records later.
func (s *space) room() quota.Room {
	return quota.Room{Quota: s.quota, MaxRequest: int64(s.maxRequest), InUse: s.inUse.Load()}
}

// Fits reports whether the database may grow by cost bytes.
func (s *space) Fits(cost int64) bool {
	return s.room().Fits(cost) || sabotage.On(s.sabotage.IgnoreQuota)
}

// HasRoom reports whether both the quota and the memory allow a write of cost bytes.
func (s *space) HasRoom(cost int64, v *machine.View) bool {
	return s.Fits(cost) && !s.Index(v).Full()
}

// flushedRoom leaves out the bytes that are not compressed yet. A refusal or an alarm that rested
// on them would end with the next flush. MeasureDatabase flushes, so only the writes of the last
// moment are missing.
func (s *space) flushedRoom() quota.Room {
	r := s.room()
	r.InUse = s.flushed.Load()
	return r
}

// FitsFlushed is Fits without the unflushed bytes. If it is false, no flush can make room.
func (s *space) FitsFlushed(cost int64) bool {
	return s.flushedRoom().Fits(cost) || sabotage.On(s.sabotage.IgnoreQuota)
}

// noSpaceAlarm returns the alarm to propose after a write did not fit, or nil.
func (s *Shared) noSpaceAlarm(v *machine.View) *pb.AlarmRequest {
	full := s.flushedRoom().Full() || s.Index(v).Full()
	if !full && !sabotage.On(s.sabotage.EagerAlarm) || s.hasNoSpace(v) || s.Status().SparesEtcd {
		return nil
	}
	return s.ownNoSpace()
}

// FullWithoutAlarm reports whether only an etcd keeps this member from raising NOSPACE. A guest has
// no writers.
func (s *Shared) FullWithoutAlarm(v *machine.View) bool {
	status := s.Status()
	return status.SparesEtcd && !status.Guest && !s.unweighed.Load() &&
		(s.flushedRoom().Full() || s.Index(v).Full())
}

// ownNoSpace returns the request for this member's alarm, and notes that the member has asked.
func (s *Shared) ownNoSpace() *pb.AlarmRequest {
	s.raised.Store(true)
	return &pb.AlarmRequest{
		Action:   pb.AlarmRequest_ACTIVATE,
		MemberID: uint64(s.id),
		Alarm:    pb.AlarmType_NOSPACE,
	}
}

// hasNoSpace reports whether there is an alarm NOSPACE with the ID of this member.
func (s *Shared) hasNoSpace(v *machine.View) bool {
	return slices.Contains(v.Alarms, machine.Alarm{Member: s.id, Type: pb.AlarmType_NOSPACE})
}

// AlarmWithdrawn is the event that the member proposes the end of its alarm NOSPACE.
type AlarmWithdrawn struct{ InUse int64 }

// withdrawNoSpace ends this member's alarm when its cause has gone.
func (r *Replica) withdrawNoSpace(now time.Duration) {
	s := r.shared
	unweighed := s.unweighed.Load() // before the size, which changes first
	index, _ := s.measuredIndex()
	f := quota.Facts{Room: s.room(), DiskFull: s.DiskFull() || r.failure() != nil,
		Active: s.hasNoSpace(r.view), Own: s.raised.Load(), Unweighed: unweighed,
		Index: index}
	own, withdraw := r.spaceWatch.Observe(now, f)
	if own != f.Own {
		s.raised.Store(own)
	}
	if withdraw && r.leader != 0 && !r.roster().Guest() {
		r.event(&AlarmWithdrawn{InUse: f.InUse})
		r.proposeOwn(nil, 0, wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE,
			MemberID: uint64(s.id), Alarm: pb.AlarmType_NOSPACE})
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
