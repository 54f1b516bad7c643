package states

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/test/relay"
	"github.com/cairn-kv/cairn/test/testtime"
)

// row is one state of a member.
type row struct {
	name  string
	play  func(*scene)
	flags []string
	// intended reports whether docs/spec/differences.md has this loss. It may be nil.
	intended func(cell, error) bool
}

func TestStates(t *testing.T) {
	var running errgroup.Group
	running.SetLimit(4) // the rows mostly wait, so t.Parallel would run too few of them
	for _, r := range []row{
		{name: "stopping", play: stops, flags: []string{"--election-timeout=4000"}},
		{name: "starting without a quorum", play: startsWithoutQuorum},
		{name: "cut off and recovered", play: isCutOff},
		{name: "catching up", play: catchesUp},
		{name: "waiting at a gate", play: waitsAtGate},
		{name: "learner", play: isLearner, flags: []string{"--strict-reconfig-check=false"}},
		{name: "full", play: isFull, flags: []string{"--quota-backend-bytes=4000000"}},
		{name: "corrupt", play: isCorrupt, intended: hidesCorruptData},
	} {
		running.Go(func() error {
			t.Run(r.name, func(t *testing.T) { compare(t, r) })
			return nil
		})
	}
	require.NoError(t, running.Wait())
}

// settle is longer than the times for which a member hides a state from its clients.
const settle = 6 * time.Second

var largeValue = strings.Repeat("x", 1<<20)

func (s *scene) cut() { require.NoError(s.t, s.network.Part(s.member, s.Others(s.member)...)) }

// launch starts the member, and lets it wait.
func (s *scene) launch(flags ...string) {
	s.member.Launch(flags...)
	testtime.UntilNoError(s.t, "the client port", func() error {
		s.member.Alive()
		conn, err := s.member.Place.Dial(s.ctx, s.member.Client)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	time.Sleep(settle) // real time: the state has to last at least so long
}

// heal ends the faults of the network, and waits until the member takes a write.
func (s *scene) heal() {
	require.NoError(s.t, s.network.Heal())
	c := s.Connect(s.member)
	testtime.UntilNoError(s.t, "a write", testtime.Attempts(time.Second,
		func(ctx context.Context) error { return errorOf(c.Put(ctx, "k", "v")) }))
}

// commandsSay checks that cairn's commands tell why the member waits, and get past it.
func (s *scene) commandsSay(reason string) {
	if s.ofEtcd == nil {
		return
	}
	run := func(command, endpoints string) (string, error) {
		args := append(strings.Fields(command), "--endpoints", endpoints)
		out, err := exec.CommandContext(s.ctx, cairn, args...).CombinedOutput()
		return string(out), err
	}

	// A member that misses heartbeats, on a full link or on a busy machine, has no leader for a
	// moment. The commands then rightly say that instead.
	pattern := regexp.MustCompile(reason)
	for _, command := range []string{"status", "doctor", "ctl role add r"} {
		testtime.UntilNoError(s.t, "the reason in the output of "+command, func() error {
			out, _ := run(command, s.member.URL()) // most of them fail
			if !pattern.MatchString(out) {
				return fmt.Errorf("%q is missing in:\n%s", reason, out)
			}
			return nil
		})
	}
	out, err := run("ctl endpoint status", s.member.URL())
	assert.NoError(s.t, err, out)
	for i := range 4 {
		both := s.member.URL() + "," + s.Others(s.member)[0].URL()
		out, err = run(fmt.Sprint("ctl role add r", i), both)
		assert.NoError(s.t, err, out)
	}
}

func startsWithoutQuorum(s *scene) {
	s.member.Kill()
	s.cut()
	s.launch()

	// These clients have no other endpoint, and wait for as long as it takes.
	var patient sync.WaitGroup
	for client, connect := range clients {
		for _, kind := range []string{"put", "get", "watch"} {
			call, c := connect(s.t, s.member.Client), cell{"until it serves", client, kind}
			patient.Go(func() { _ = s.try(c, call, kinds[kind], testtime.Patience) })
		}
	}
	s.probe("starting")
	s.commandsSay("cannot reach|no leader|is not connected to")
	s.heal()
	patient.Wait()
	s.probe("started")
}

func isCutOff(s *scene) {
	s.cut()
	time.Sleep(settle) // real time: the state has to last at least so long
	s.probe("cut off")
	time.Sleep(settle) // real time: the calls also time out on the member
	s.heal()
	s.probe("just recovered")
}

func catchesUp(s *scene) {
	s.member.Kill()
	for i := range 40 {
		require.NoError(s.t, errorOf(s.admin.Put(s.ctx, fmt.Sprint(i), largeValue)))
	}
	require.NoError(s.t, s.network.Limit(s.member, 500_000))
	s.launch()
	s.probe("catching up")
	s.commandsSay("catching up with the leader|behind the leader")
}

// etcd has only the gate of the quorum. cairn passes it, and waits for the password of root.
func waitsAtGate(s *scene) {
	s.member.Kill()
	if s.ofEtcd == nil {
		s.cut()
		s.launch()
	} else {
		s.member.Env = []string{"CAIRN_ROOT_PASSWORD_FILE=" + filepath.Join(s.t.TempDir(), "none")}
		s.launch()
		s.member.Out.Await(s.t, "cannot turn authentication on")
	}
	s.probe("waiting")
	s.commandsSay("gate users|cannot turn authentication on")
}

func isLearner(s *scene) {
	s.member.Kill()
	require.NoError(s.t, os.RemoveAll(s.member.Dir))
	require.NoError(s.t, errorOf(s.admin.MemberRemove(s.ctx, s.id)))
	require.NoError(s.t, errorOf(s.admin.MemberAddAsLearner(s.ctx, []string{s.member.PeerURL()})))
	for _, m := range s.Others(s.member) { // each one must know the learner when it asks
		require.NoError(s.t, errorOf(s.Connect(m).MemberList(s.ctx)))
	}
	s.launch("--initial-cluster", s.Initial(), "--initial-cluster-state=existing")
	s.member.Await()
	s.probe("learner")
}

func isFull(s *scene) {
	c := s.Connect(s.member)
	var err error
	for i := 0; err == nil; i++ {
		_, err = c.Put(s.ctx, fmt.Sprint(i), largeValue[:100_000])
	}
	require.ErrorContains(s.t, err, "database space exceeded")
	s.probe("full")
}

func isCorrupt(s *scene) {
	_, err := pb.NewMaintenanceClient(s.admin.ActiveConnection()).Alarm(s.ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: s.id, Alarm: pb.AlarmType_CORRUPT})
	require.NoError(s.t, err)
	testtime.Until(s.t, "the alarm on the member", func() bool {
		status := s.Status(s.member)
		return status != nil && len(status.Errors) > 0
	})
	s.probe("corrupt")
}

// A corrupt etcd answers from its wrong data, and stops the writes of all members. A corrupt cairn
// refuses, and only a client that retries goes on to another member.
func hidesCorruptData(c cell, err error) bool {
	return c.client != "Go" && strings.Contains(fmt.Sprint(err), "etcdserver: corrupt cluster")
}

// stops sends SIGTERM while each client has a call in each phase.
func stops(s *scene) {
	require.NoError(s.t, errorOf(s.admin.Put(s.ctx, "large", largeValue)))
	var open sync.WaitGroup
	// prepare connects the clients. Its result begins their calls, and waits until the value of
	// each one is on the link.
	prepare := func(phase string, link *relay.Link, k callKind) func() {
		addr, begin := link.Listen(s.t, s.member.Client), make(chan struct{})
		var underWay sync.WaitGroup
		for client, connect := range clients {
			underWay.Add(1)
			seen := sync.OnceFunc(underWay.Done)
			call := connect(s.t, tapValues(s.t, addr, seen))
			require.NoError(s.t, call(s.ctx, kinds["get"]))
			open.Go(func() {
				defer seen()
				<-begin
				_ = s.try(cell{phase, client, "call"}, call, k, testtime.Patience)
			})
		}
		return func() {
			close(begin)
			underWay.Wait()
		}
	}
	stop := func(begin, resume func()) {
		begin()
		s.member.Signal(syscall.SIGTERM)
		time.Sleep(1500 * time.Millisecond) // real time: the length of the fault
		resume()
		open.Wait()
		s.member.Kill() // etcd would wait for the open watches
		s.member.Start()
	}

	smallPut := putKind("small", largeValue[:100])
	paused := new(relay.Link)
	begin := prepare("on its way", paused, smallPut)
	paused.Pause()
	stop(begin, paused.Mend)

	slow := &relay.Link{UploadRate: 1 << 20}
	stop(prepare("arriving", slow, putKind("large", largeValue)), func() {})

	far := &relay.Link{Delay: 300 * time.Millisecond}
	stop(prepare("leaving", far, getKind("large")), func() {})

	signalOthers := func(signal syscall.Signal) {
		for _, m := range s.Others(s.member) {
			m.Signal(signal)
		}
	}
	begin = prepare("in the handler", new(relay.Link), smallPut)
	signalOthers(syscall.SIGSTOP)
	stop(begin, func() { signalOthers(syscall.SIGCONT) })
}
