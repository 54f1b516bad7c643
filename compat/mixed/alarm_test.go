package mixed

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// An etcd refuses all writes during any CORRUPT alarm. So the cairns beside it must do the same.
func TestCorruptAlarmBesideEtcd(t *testing.T) {
	x := begin(t, nil, func(process.Program) []string { return []string{"--log-level", "info"} },
		cairnProgram, etcdProgram, cairnProgram)
	awaitLog(t, x.members[0], "an etcd is a member")
	alarm := func(action pb.AlarmRequest_AlarmAction) {
		_, err := pb.NewMaintenanceClient(x.conns[1]).Alarm(x.ctx(),
			&pb.AlarmRequest{Action: action, MemberID: x.ids[2], Alarm: pb.AlarmType_CORRUPT})
		require.NoError(t, err)
	}
	alarm(pb.AlarmRequest_ACTIVATE)
	for _, conn := range x.conns {
		_, err := pb.NewKVClient(conn).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
		require.ErrorContains(t, err, "corrupt cluster")
	}
	alarm(pb.AlarmRequest_DEACTIVATE)
	testtime.Until(x.t, "end of the alarm on its member", func() bool {
		_, err := pb.NewKVClient(x.conns[2]).Range(x.ctx(), &pb.RangeRequest{Key: []byte("k")})
		return err == nil
	})
	x.write(rand.New(rand.NewPCG(1, 1)), 20, 0, 1, 2)
	x.agree()
}
