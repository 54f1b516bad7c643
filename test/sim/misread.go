package sim

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/misread"
)

// misreadPut has one member skip or alter a put. This member, and no other, has to get the alarm.
// It comes last in a run: the member then has other revisions and events than the truth.
func (s *system) misreadPut() {
	s.run(compareEvery) // the comparisons from the time of the faults end
	s.awaitConverged()
	odd, leader := pick(s.w, s.present()), s.leader()
	kind := pick(s.w, []misread.Kind{misread.Skips, misread.Alters})
	s.w.note("%v %s a put", odd, kind)
	s.misreader = odd
	odd.misreads.Arm(kind)
	put := &pb.PutRequest{Key: []byte(misread.Key), Value: []byte("v")}
	leader.onLoop(func() { leader.propose(wire.KindPut, put, nil) })

	alarms := func() []machine.Alarm { return s.truth.machine.View().Alarms }
	s.until(3*compareEvery, func() bool { return len(alarms()) > 0 })
	want := []machine.Alarm{{Member: odd.id.ID, Type: pb.AlarmType_CORRUPT}}
	if !slices.Equal(alarms(), want) {
		fail("corrupt", "%v %s a put, and the alarms are %v", odd, kind, alarms())
	}
}
