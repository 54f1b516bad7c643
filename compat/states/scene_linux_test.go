package states

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var cairn, etcd = os.Getenv("CAIRN_BIN"), os.Getenv("ETCD_PROGRAM")

func TestMain(m *testing.M) {
	if cairn == "" || etcd == "" {
		fmt.Println("SKIP: use `.ci/run compat`")
		return
	}
	err := process.Isolate()
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	process.Binary = cairn
	m.Run()
}

// cell is one kind of call of one client, at one moment of a row.
type cell struct{ moment, client, kind string }

// scene is a cluster of three members, and the outcomes of its clients.
type scene struct {
	*process.Group
	t       *testing.T
	ctx     context.Context
	network process.Network
	member  *process.Member  // the observed one, a follower
	id      uint64           // of that member
	admin   *clientv3.Client // at the leader
	// Each kind has its own client, so that its calls reach all members in turn.
	callers map[cell]caller
	ofEtcd  map[cell]error // nil if this scene runs etcd

	mu       sync.Mutex
	outcomes map[cell]error
}

func newScene(t *testing.T, program string, flags []string) *scene {
	s := &scene{Group: &process.Group{T: t}, t: t, ctx: testtime.Context(t),
		callers: map[cell]caller{}, outcomes: map[cell]error{}}
	t.Cleanup(func() { _ = s.network.Close() })
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name, flags...)
		m.Program, m.Env = program, []string{}
		require.NoError(t, s.network.Add(m))
		s.Members = append(s.Members, m)
	}
	s.Start()

	s.member, s.admin = s.Followers()[0], s.Connect(s.Leader())
	s.id = s.Status(s.member).Header.MemberId
	_, err := pb.NewLeaseClient(s.admin.ActiveConnection()).LeaseGrant(s.ctx,
		&pb.LeaseGrantRequest{ID: leaseID, TTL: 3600})
	require.NoError(t, err)

	others := s.Others(s.member)
	for client, connect := range clients {
		for kind := range kinds {
			call := connect(t, s.member.Client, others[0].Client, others[1].Client)
			s.callers[cell{client: client, kind: kind}] = call
		}
	}
	s.probe("before")
	for c, err := range s.outcomes {
		require.NoError(t, err, c)
	}
	return s
}

// limitOf returns the time for a call. What etcd has served gets all the time that it needs, so a
// slow machine can only make etcd look worse.
func (s *scene) limitOf(c cell) time.Duration {
	err, tried := s.ofEtcd[c]
	if c.moment == "before" || (tried && err == nil) {
		return testtime.Patience
	}
	return 2 * time.Second
}

// try makes a call, and notes its outcome.
func (s *scene) try(c cell, call caller, k callKind, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(s.ctx, limit) // real time: see limitOf
	defer cancel()
	err := call(ctx, k)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.outcomes[c] = err
	return err
}

// probe lets each client make each kind of call three times for each member, up to the first loss.
func (s *scene) probe(moment string) {
	var running sync.WaitGroup
	for c, call := range s.callers {
		c.moment = moment
		running.Go(func() {
			for range 3 * len(s.Members) {
				err := s.try(c, call, kinds[c.kind], s.limitOf(c))
				if err != nil {
					return
				}
			}
		})
	}
	running.Wait()
}

// compare plays a row with etcd, and then with cairn.
func compare(t *testing.T, r row) {
	play := func(name, program string, ofEtcd map[cell]error) (outcomes map[cell]error) {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, program, r.flags)
			s.ofEtcd = ofEtcd
			r.play(s)
			outcomes = s.outcomes
		})
		require.NotEmpty(t, outcomes)
		t.Logf("%s loses:%s", name, describeLosses(outcomes))
		return outcomes
	}
	ofEtcd := play("etcd", etcd, nil)
	ofCairn := play("cairn", cairn, ofEtcd)

	require.Len(t, ofCairn, len(ofEtcd))
	for c, err := range ofCairn {
		intended := r.intended != nil && r.intended(c, err)
		if err != nil && ofEtcd[c] == nil && !intended {
			t.Errorf("%s: etcd serves the %s of the client %q, and cairn loses it: %v",
				c.moment, c.kind, c.client, err)
		}
	}
}

func describeLosses(outcomes map[cell]error) (text string) {
	lost := map[string][]string{}
	for c, err := range outcomes {
		if err != nil {
			who := c.moment + ", " + c.client
			lost[who] = append(lost[who], c.kind)
		}
	}
	for _, who := range slices.Sorted(maps.Keys(lost)) {
		slices.Sort(lost[who])
		text += fmt.Sprintf("\n%s: %q", who, lost[who])
	}
	return text
}
