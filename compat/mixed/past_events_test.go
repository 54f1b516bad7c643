package mixed

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// etcdLife is a cluster of three real etcds, and what its operators do to it over the years.
type etcdLife struct {
	*mix
	chance  *rand.Rand
	version string
	joined  int // the number of members that have been added
}

var eventsOfALife = map[string]func(*etcdLife){
	"restore":               func(l *etcdLife) { l.restore() },
	"raised restore":        (*etcdLife).restoreWithRaise,
	"forced cluster":        (*etcdLife).force,
	"replaced member":       (*etcdLife).replaceMember,
	"removed learner":       (*etcdLife).tryALearner,
	"users":                 (*etcdLife).tryUsers,
	"alarm":                 (*etcdLife).runFull,
	"unfinished compaction": (*etcdLife).crashInACompaction,
}

// flags make a compaction slow, and let the members change without a wait.
func (l *etcdLife) flags(p process.Program) []string {
	batch := "--compaction-batch-limit=2"
	if l.version < "3.6" {
		batch = "--experimental-compaction-batch-limit=2"
	}
	return append(fewEntries(p), batch, "--strict-reconfig-check=false")
}

func (l *etcdLife) work() {
	l.write(l.chance, 30+l.chance.IntN(100), 0, 1, 2)
	l.agree()
}

func (l *etcdLife) ctl(command string) {
	l.t.Helper()
	timeout := testtime.Patience.String()
	run(l.t, append([]string{"ctl", "--endpoints", l.members[0].Addr, "--dial-timeout", timeout,
		"--command-timeout", timeout}, strings.Fields(command)...)...)
}

// awaitClusterVersion waits until no member remembers an earlier version.
func (l *etcdLife) awaitClusterVersion() {
	for _, m := range l.members {
		testtime.Until(l.t, "version "+l.version, func() bool {
			resp, err := http.Get("http://" + m.Addr + "/version")
			check(l.t, err)
			defer func() { _ = resp.Body.Close() }()
			page, err := io.ReadAll(resp.Body)
			check(l.t, err)
			return strings.Contains(string(page), `"etcdcluster":"`+l.version)
		})
		check(l.t, m.WaitStorageVersion(l.ctx()))
	}
}

func (l *etcdLife) upgrade() {
	if l.version == "3.5" {
		// A restore with 3.4 and a forced cluster leave records of former members, which 3.6 takes
		// for members. So etcd supports this upgrade only from 3.5.26 on, which removes them.
		l.restartWith("3.5.37")
	}
	l.version = versions[slices.Index(versions, l.version)+1]
	l.restartWith(l.version)
}

func (l *etcdLife) restartWith(release string) {
	l.t.Log("upgrade to", release)
	program := etcdOf(l.t, release)
	for i, m := range l.members {
		m.Program, m.Args = program, l.flags(program)
		l.restart(i)
		l.reconnect(i)
	}
	l.awaitClusterVersion()
}

func (l *etcdLife) restore(flags ...string) {
	tool, err := process.Etcdutl(l.version)
	check(l.t, err)
	file := filepath.Join(l.t.TempDir(), "backup.db")
	l.ctl("snapshot save " + file)
	l.killAll()
	token := fmt.Sprint(l.chance.Int())
	for i, m := range l.members {
		m.Joins(slices.Delete(slices.Clone(l.members), i, i+1))
		check(l.t, os.RemoveAll(m.DataDir()))
		out, err := exec.CommandContext(l.ctx(), tool, append([]string{"snapshot", "restore", file,
			"--data-dir", m.DataDir(), "--name", m.Name(), "--initial-cluster", m.Initial(),
			"--initial-advertise-peer-urls", m.PeerURL(), "--initial-cluster-token", token,
		}, flags...)...).CombinedOutput()
		require.NoError(l.t, err, "%s", out)
	}
	l.startAll()
	l.awaitClusterVersion()
}

func (l *etcdLife) restoreWithRaise() {
	if l.version == "3.4" { // its tool cannot raise a revision
		l.upgrade()
	}
	l.restore("--bump-revision", "1000000000", "--mark-compacted")
}

// force goes on with one member, and gives it two new ones.
func (l *etcdLife) force() {
	survivor := l.members[0]
	check(l.t, survivor.Stop())
	l.killAll()
	l.members = l.members[:1]
	survivor.Args = append(l.flags(survivor.Program), "--force-new-cluster")
	l.startAll()
	survivor.Args = l.flags(survivor.Program)
	l.join()
	l.join()
}

// startLearner returns a running learner, and its ID.
func (l *etcdLife) startLearner() (m *process.Server, id uint64) {
	l.joined++
	name, program := fmt.Sprint("joined", l.joined), l.members[0].Program
	m, err := process.Joining(program, l.t.TempDir(), name, l.members, l.flags(program)...)
	check(l.t, err)
	l.change(func(ctx context.Context, c pb.ClusterClient) error {
		added, err := c.MemberAdd(ctx,
			&pb.MemberAddRequest{PeerURLs: []string{m.PeerURL()}, IsLearner: true})
		id = added.GetMember().GetID()
		return err
	})
	l.agree()
	check(l.t, m.Spawn())
	l.t.Cleanup(func() {
		_ = m.Kill()
		if l.t.Failed() {
			l.t.Logf("%s:\n%s", name, m.LogTail())
		}
	})
	testtime.Until(l.t, "start of "+name, func() bool {
		// A leader of 3.4 or 3.5 sends its last snapshot, which has to list the new member.
		l.write(l.chance, 10, 0)
		list, err := pb.NewClusterClient(l.conns[0]).MemberList(l.ctx(), &pb.MemberListRequest{})
		check(l.t, err)
		return slices.ContainsFunc(list.Members, func(m *pb.Member) bool { return m.Name == name })
	})
	return m, id
}

func (l *etcdLife) join() {
	l.lead(0)
	m, id := l.startLearner()
	l.change(func(ctx context.Context, c pb.ClusterClient) error {
		_, err := c.MemberPromote(ctx, &pb.MemberPromoteRequest{ID: id})
		return err
	})
	l.members = append(l.members, m)
	l.connect(m)
}

func (l *etcdLife) replaceMember() {
	l.lead(0)
	l.remove()
	l.join()
}

func (l *etcdLife) tryALearner() {
	m, id := l.startLearner()
	l.ctl(fmt.Sprintf("member remove %x", id))
	check(l.t, m.Kill())
}

func (l *etcdLife) tryUsers() {
	for _, command := range []string{"user add root:pw", "user add app:pw", "user add gone:pw",
		"role add app", "role grant-permission app readwrite app/ --prefix",
		"user grant-role app app", "user delete gone"} {
		l.ctl(command)
	}
	l.logIn()
}

// logIn turns authentication on, uses the users of tryUsers, and turns it off again.
func (l *etcdLife) logIn() {
	l.ctl("auth enable")
	l.ctl("--user app:pw put app/key value")
	timeouts := fmt.Sprintf("--dial-timeout %[1]v --command-timeout %[1]v", testtime.Patience)
	require.Contains(l.t, l.fails("ctl "+timeouts+" --user app:pw put k v",
		l.members[0]), "permission denied")
	l.ctl("--user root:pw auth disable")
	for _, conn := range l.conns {
		l.again(func(ctx context.Context) error {
			_, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
			return err
		})
	}
}

// runFull leaves a write in the log that an alarm has refused.
func (l *etcdLife) runFull() {
	kind := []pb.AlarmType{pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT}[l.chance.IntN(2)]
	_, err := pb.NewMaintenanceClient(l.conns[0]).Alarm(l.ctx(),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: l.ids[1], Alarm: kind})
	check(l.t, err)
	_, err = pb.NewKVClient(l.conns[0]).Put(l.ctx(), &pb.PutRequest{Key: []byte("refused")})
	require.Error(l.t, err)
	require.Contains(l.t, l.fails("migrate cluster --check", l.members...), "there is an alarm")
	l.ctl("alarm disarm")
	l.agree()
}

// beginCompaction compacts up to a deletion, whose record the versions of etcd treat differently.
func (l *etcdLife) beginCompaction() {
	kv, key := pb.NewKVClient(l.conns[0]), []byte("deleted")
	_, err := kv.Put(l.ctx(), &pb.PutRequest{Key: key})
	check(l.t, err)
	deleted, err := kv.DeleteRange(l.ctx(), &pb.DeleteRangeRequest{Key: key})
	check(l.t, err)
	_, err = kv.Put(l.ctx(), &pb.PutRequest{Key: []byte("later")})
	check(l.t, err)
	_, err = kv.Compact(l.ctx(), &pb.CompactionRequest{Revision: deleted.Header.Revision})
	check(l.t, err)
}

func (l *etcdLife) crashInACompaction() {
	l.beginCompaction()
	l.killAll()
	l.startAll()
}
