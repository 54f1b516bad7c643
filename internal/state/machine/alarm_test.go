package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// apply executes one line of a script.
func (s *script) apply(format string, args ...any) Result {
	var eff Effects
	require.NoError(s.t, s.m.Apply([]*raftpb.Entry{s.entry(fmt.Sprintf(format, args...))}, &eff))
	return eff.Results[0]
}

// withVoters returns a cluster of the voters 1 to n, and of the learner 9.
func withVoters(t *testing.T, n int) *script {
	s := &script{t: t, eng: mem.New()}
	s.open()
	add := func(kind string, id int) {
		require.NoError(t, s.apply(
			`conf type:%s node_id:%d context:"{\"id\":%[2]d,\"peerURLs\":[\"http://m:%[2]d\"]}"`,
			kind, id).Err)
	}
	for id := range n {
		add("ConfChangeAddNode", id+1)
	}
	add("ConfChangeAddLearnerNode", 9)
	return s
}

// All members must apply this rule alike: see
// docs/decisions/integrity.md#only-corrupt-members-stop.
func TestAlarmsForHalfOfTheVotersStopAllWrites(t *testing.T) {
	for _, c := range []struct {
		voters int
		named  []cluster.ID
		stops  bool
	}{
		{1, []cluster.ID{1}, true},
		{2, []cluster.ID{1}, true},
		{3, []cluster.ID{1}, false},
		{3, []cluster.ID{1, 2}, true},
		{4, []cluster.ID{1}, false},
		{4, []cluster.ID{1, 2}, true},
		{5, []cluster.ID{1, 2}, false},
		{5, []cluster.ID{1, 2, 3}, true},
		{1, []cluster.ID{9}, false},    // a learner does not count
		{3, []cluster.ID{1, 9}, false}, // neither for nor against the voters
		{3, []cluster.ID{0}, true},     // no member in particular
	} {
		s := withVoters(t, c.voters)
		for _, id := range c.named {
			s.apply("alarm action:ACTIVATE alarm:CORRUPT memberID:%d", uint64(id))
		}
		var want error
		if c.stops {
			want = wire.ErrCorrupt
		}
		require.Equal(t, want, s.apply(`put key:"k"`).Err, "%+v", c)
		require.Equal(t, !c.stops, s.m.View().Corrupt(c.named[0]), "%+v", c)
	}
}

func TestAnAlarmForSpaceAccusesNoMember(t *testing.T) {
	s := withVoters(t, 3)
	s.apply("alarm action:ACTIVATE alarm:CORRUPT memberID:1")
	s.apply("alarm action:ACTIVATE alarm:NOSPACE memberID:2")
	require.NoError(t, s.apply(`delete key:"k"`).Err)
	require.Equal(t, []Alarm{{2, pb.AlarmType_NOSPACE}}, s.apply("alarm alarm:NOSPACE").Alarms)

	inAnyOrder := []Alarm{{2, pb.AlarmType_NOSPACE}, {1, pb.AlarmType_CORRUPT},
		{3, pb.AlarmType_CORRUPT}}
	require.True(t, corruptEverywhere(inAnyOrder, s.m.View().Cluster))
}

func TestAnUnreadableAlarmIsNotTakenForNone(t *testing.T) {
	eng := mem.New()
	b := eng.NewBatch()
	b.Set(engine.Alarm, []byte{0xff}, nil)
	require.NoError(t, eng.Commit(b))
	_, err := openAlarms(eng)
	require.ErrorContains(t, err, "alarm record ff")
}
