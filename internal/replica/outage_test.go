package replica_test

import (
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// threeWith returns the members a to c with other settings than the transcripts have, and their
// leader.
func threeWith(t *testing.T, settings replica.Settings) (s *stage, leader *actor) {
	cryptotest.SetGlobalRandom(t, 1)
	s = &stage{t: t}
	first := []cluster.Member{identity("a"), identity("b"), identity("c")}
	entries, err := cluster.BootstrapEntries(first)
	require.NoError(t, err)
	settings.Raft = replica.Raft{Tick: tick, ElectionTicks: 10, PreVote: true}
	settings.Version, settings.DowngradeEvery = "3.7.0", 5*time.Second
	for i, m := range first {
		mc, err := machine.Open(machine.Config{MinLeaseTTLSeconds: 2, MaxLearners: 1}, mem.New())
		require.NoError(t, err)
		require.NoError(t, mc.Apply(entries, new(machine.Effects)))
		settings.Name = m.Name
		r, err := replica.New(replica.Config{Settings: settings, ID: m.ID, Entries: entries,
			HardState: &raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(len(entries)))},
			View:      mc.View(), FirstID: uint64(i+1) << 32, RequestTimeout: timeout})
		require.NoError(t, err)
		s.members = append(s.members, &actor{s: s, name: m.Name, id: m.ID, machine: mc, r: r})
	}
	s.run(5 * time.Second)
	return s, s.actor(s.name(s.members[0].r.Shared().Status().Leader))
}

// play runs commands of the transcripts, and returns what the last one has shown.
func (s *stage) play(lines ...string) string {
	for _, line := range lines {
		cmd, args, err := datadriven.ParseLine(line)
		require.NoError(s.t, err)
		s.out.Reset()
		s.command(cmd, args)
		s.settle()
	}
	return s.out.String()
}

// failedPut sends a put of the Go client to a member that is cut off, and returns its error. Only
// this member runs meanwhile.
func (a *actor) failedPut() error {
	s, ticket := a.s, a.ticket("put")
	ticket.Caller = func() wire.Caller { return wire.CallerRetries }
	body, err := proto.Marshal(&pb.PutRequest{Key: []byte("k")})
	require.NoError(s.t, err)
	c := wire.Command{ID: a.r.Shared().NextID(), Kind: wire.KindPut, Body: body}
	require.NoError(s.t, a.r.Shared().Submit(ticket, c.ID, wire.AppendCommand(nil, &c), 0))
	for ; s.now < 2*ticket.Deadline; s.now += tick {
		for a.step() {
			for _, answer := range a.work.Answers {
				if answer.Ticket == ticket {
					return answer.Err
				}
			}
		}
		a.observePeers()
		a.r.Tick(s.now+tick, s.wall())
	}
	require.Fail(s.t, "the put has no response")
	return nil
}

// A client sends a refused write again. The next leader may still commit the first one.
func TestAnIsolatedLeaderRefusesNoWriteThatIsInItsLog(t *testing.T) {
	_, leader := threeWith(t, replica.Settings{RedirectClients: true})
	leader.cut = true
	inLog := leader.failedPut()
	require.Error(t, inLog)
	require.False(t, wire.IsRefusal(inLog), inLog)
	require.True(t, wire.IsRefusal(leader.failedPut()), "the next one is in no log")
}

// The Go client retries a write after DeadlineExceeded, and not after Unavailable.
func TestOnlyAWriteThatIsInNoLogTimesOutWithTheCodeForARetry(t *testing.T) {
	_, leader := threeWith(t, replica.Settings{})
	leader.cut = true
	require.Equal(t, codes.Unavailable, status.Code(leader.failedPut()))
	require.Zero(t, leader.r.Shared().Status().Leader)
	require.Equal(t, codes.DeadlineExceeded, status.Code(leader.failedPut()))
}

func TestALeaseCanBeRenewedAfterAnOutageThatIsLongerThanItsTTL(t *testing.T) {
	s, _ := threeWith(t, replica.Settings{})
	s.play("grant a 7 5", "cut a", "cut b", "run 20s", "join a", "join b")
	for deadline := s.now + timeout; !strings.Contains(s.play("run 100ms"), "LeaderActs"); {
		require.Less(t, s.now, deadline, "nobody leads")
	}
	leader := s.name(s.members[0].r.Shared().Status().Leader)
	require.Contains(t, s.play("renew "+leader+" 7")+s.play("run 1s"), "renew 7: 5 s")
}

// A member with a hanging disk still answers raft. Only its report tells that it is sick.
func TestAutopilotDoesNotRelyOnMembersThatReportASickness(t *testing.T) {
	s, leader := threeWith(t, replica.Settings{Autopilot: replica.Autopilot{Enabled: true}})
	joinWhile := func(healthy bool) string {
		for _, follower := range s.members {
			if w := follower.r.Witness(); follower != leader {
				w.Condition.Healthy = healthy
				leader.r.Hear(&w)
			}
		}
		d := identity("d")
		return leader.r.Join(cluster.JoinRequest{ID: d.ID, Name: d.Name, PeerURLs: d.PeerURLs,
			Listed: true, Size: 5}, "").Reason
	}
	require.Contains(t, joinWhile(false), "only 1 of 3 voters are healthy")
	require.Contains(t, joinWhile(true), "the leader is about to add d")
}
