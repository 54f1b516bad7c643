package mixed

import (
	"bytes"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// checksOften turns on all checks for corruption of etcd 3.7.
func checksOften(process.Program) []string {
	return []string{"--feature-gates", "InitialCorruptCheck=true,CompactHashCheck=true",
		"--corrupt-check-time", "1s", "--compact-hash-check-time", "1s", "--log-level", "info"}
}

// falsify stops an etcd, and changes one value in its database.
func (x *mix) falsify(who int) {
	x.t.Helper()
	right, wrong := []byte("the right value"), []byte("the wrong value")
	_, err := pb.NewKVClient(x.conns[who]).Put(x.ctx(),
		&pb.PutRequest{Key: []byte("falsified"), Value: right})
	check(x.t, err)
	x.agree()
	check(x.t, x.members[who].Stop())
	path := filepath.Join(x.members[who].DataDir(), "member", "snap", "db")
	db, err := os.ReadFile(path)
	check(x.t, err)
	check(x.t, os.WriteFile(path, bytes.ReplaceAll(db, right, wrong), 0o600))
}

// fails runs a command of cairn that must fail, and returns its output.
func (x *mix) fails(command string, members ...*process.Server) string {
	x.t.Helper()
	args := append(strings.Fields(command), "--endpoints", strings.Join(addresses(members), ","))
	ctx := x.ctx()
	out, err := exec.CommandContext(ctx, cairnProgram.Path, args...).CombinedOutput()
	require.Error(x.t, err, "%s", out)
	require.NoError(x.t, ctx.Err(), "%s", out)
	return string(out)
}

func (x *mix) hasNoAlarm() {
	x.t.Helper()
	r, err := pb.NewMaintenanceClient(x.conns[0]).Alarm(x.ctx(), &pb.AlarmRequest{})
	check(x.t, err)
	require.Empty(x.t, r.Alarms)
}

func TestACairnThatDiffersStopsOnlyItself(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, checksOften, etcdProgram, etcdProgram, etcdProgram)
	r := rand.New(rand.NewPCG(1, 1))
	x.lead(0)
	x.falsify(2)
	odd := x.members[2]
	odd.Program = cairnProgram
	check(t, odd.Spawn())
	testtime.Until(x.t, "refusal of reads", func() bool {
		_, err := pb.NewKVClient(x.conns[2]).Range(x.ctx(),
			&pb.RangeRequest{Key: []byte("falsified"), Serializable: true})
		return err != nil && strings.Contains(err.Error(), "corrupt cluster")
	})
	x.hasNoAlarm()
	awaitLog(t, odd, "this member serves no clients, and the others go on")
	for _, page := range []string{"/health", "/readyz"} {
		resp, err := http.Get("http://" + odd.Addr + page)
		check(t, err)
		check(t, resp.Body.Close())
		require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode, page)
	}

	// The cairn still votes, and no check of an etcd counts its hash.
	check(t, x.members[1].Stop())
	x.write(r, 50, 0)
	check(t, x.members[1].Start(x.ctx()))
	x.reconnect(1)
	checks := func() int {
		log, err := os.ReadFile(x.members[0].LogFile())
		check(t, err)
		return bytes.Count(log, []byte("finished peer corruption check"))
	}
	x.lead(0)
	before := checks()
	testtime.Until(x.t, "check of the leader", func() bool { return checks() > before+1 })
	x.write(r, 50, 0, 1)
	x.hasNoAlarm()

	require.Contains(t, x.fails("migrate cluster", x.members...), "Do not go on")
	require.Contains(t, x.fails("member heal", odd), "cannot copy the data of an etcd")
	advice := x.fails("doctor", x.members...)
	remove := regexp.MustCompile(`cairn (member remove .*)`).FindStringSubmatch(advice)
	require.NotNil(t, remove, advice)
	x.members, x.conns, x.ids = x.members[:2], x.conns[:2], x.ids[:2]
	x.settle()
	run(t, strings.Fields(remove[1])...)
	x.add(etcdProgram)
	x.write(r, 50, 0, 1, 2)
	x.agree()
}

func TestAnEtcdThatDiffersGetsNoAlarmFromACairn(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
	x.falsify(2)
	check(t, x.members[2].Start(x.ctx()))
	x.members[1].Program = cairnProgram
	x.restart(1)
	awaitLog(t, x.members[1], "members hold different data")
	x.reconnect(1)
	x.hasNoAlarm()
	x.write(rand.New(rand.NewPCG(1, 1)), 50, 0, 1)
}

func TestAFullCairnRefusesOnlyItsOwnClients(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
	full := x.members[2]
	full.Args = append(slices.Clone(full.Args), "--quota-backend-bytes", "1000000")
	x.takeOver(2)
	noise := rand.NewChaCha8([32]byte{})
	put := func(to int) error {
		value := make([]byte, 100_000)
		_, _ = noise.Read(value)
		_, err := pb.NewKVClient(x.conns[to]).Put(x.ctx(),
			&pb.PutRequest{Key: []byte("k"), Value: value})
		return err
	}
	testtime.Until(x.t, "full database", func() bool { return put(2) != nil })
	require.ErrorContains(t, put(2), "database space exceeded")
	require.NoError(t, put(0))
	x.hasNoAlarm()

	health := func(query string) int {
		resp, err := http.Get("http://" + full.Addr + "/health" + query)
		check(t, err)
		check(t, resp.Body.Close())
		return resp.StatusCode
	}
	require.Equal(t, http.StatusServiceUnavailable, health(""))
	require.Equal(t, http.StatusOK, health("?exclude=NOSPACE"))
	require.Contains(t, x.fails("doctor", x.members...), "refuses the writes of its clients")
	require.Contains(t, x.fails("status", x.members...), "database full")

	x.put(0, "k", "small")
	x.compactNow()
	testtime.Until(t, "room", func() bool { return health("") == http.StatusOK })
}

// awaitQuarantine starts cairn in the place of an etcd that falsify has stopped.
func (x *mix) awaitQuarantine(who int) {
	x.t.Helper()
	x.members[who].Program = cairnProgram
	check(x.t, x.members[who].Spawn())
	awaitLog(x.t, x.members[who], "this member serves no clients")
}

// The etcd that is left lacks entries, so it cannot get the vote of the cairn.
func TestAQuarantinedCairnPassesItsLogOn(t *testing.T) {
	t.Parallel()
	x := start(t, etcdProgram, etcdProgram, etcdProgram)
	x.lead(0)
	x.falsify(2)
	x.awaitQuarantine(2)
	put := func(to, times int) {
		for range times {
			_, err := pb.NewKVClient(x.conns[to]).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
			check(t, err)
		}
	}
	put(1, 5) // the log of the cairn begins at the take-over
	check(t, x.members[1].Stop())
	put(0, 300) // more than the cairn keeps in memory
	check(t, x.members[0].Kill())
	check(t, x.members[1].Start(x.ctx()))
	x.reconnect(1)
	testtime.Until(x.t, "the right value", func() bool {
		r, err := pb.NewKVClient(x.conns[1]).Range(x.ctx(),
			&pb.RangeRequest{Key: []byte("falsified")})
		return err == nil && string(r.Kvs[0].Value) == "the right value"
	})
}

func TestTheCommandsNameAQuarantineAlsoWithUsers(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
	x.lead(0)
	x.falsify(2)
	for _, step := range []string{"user add root:pw", "user grant-role root root", "auth enable"} {
		run(t, strings.Fields("ctl --endpoints "+x.members[0].Addr+" "+step)...)
	}
	x.awaitQuarantine(2)
	require.Contains(t, x.fails("doctor --user root:pw", x.members...), "cairn member remove")
	require.Contains(t, x.fails("migrate cluster --user root:pw", x.members...), "Do not go on")
}
