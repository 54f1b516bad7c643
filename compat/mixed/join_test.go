package mixed

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

// etcdOf returns the real etcd of a minor version.
func etcdOf(t *testing.T, version string) process.Program {
	t.Helper()
	if version == "3.7" {
		return etcdProgram
	}
	process.NeedMatrix(t)
	p, err := process.BuildEtcd(version)
	check(t, err)
	return p
}

// add starts a new member that joins the cluster, and returns its position in the mix.
func (x *mix) add(p process.Program, args ...string) int {
	x.t.Helper()
	name := fmt.Sprintf("m%d", len(x.members))
	m, err := process.Joining(p, filepath.Join(x.t.TempDir(), name), name, x.members, args...)
	check(x.t, err)
	x.change(func(ctx context.Context, c pb.ClusterClient) error {
		_, err := c.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{m.PeerURL()}})
		return err
	})
	check(x.t, m.Spawn())
	x.t.Cleanup(func() { _ = m.Kill() })
	x.members = append(x.members, m)
	x.connect(m)
	return len(x.members) - 1
}

// change changes the membership. It repeats the change while the cluster rejects it because members
// have not been connected for long enough.
func (x *mix) change(f func(context.Context, pb.ClusterClient) error) {
	x.t.Helper()
	x.again(func(ctx context.Context) error { return f(ctx, pb.NewClusterClient(x.conns[0])) })
}

// restart stops a member and starts it again.
func (x *mix) restart(who int) {
	x.t.Helper()
	check(x.t, x.members[who].Stop())
	check(x.t, x.members[who].Start(x.ctx()))
}

// remove removes the last member.
func (x *mix) remove() {
	x.t.Helper()
	last := len(x.members) - 1
	x.change(func(ctx context.Context, c pb.ClusterClient) error {
		_, err := c.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: x.ids[last]})
		return err
	})
	<-x.members[last].Exited()
	x.members, x.conns, x.ids = x.members[:last], x.conns[:last], x.ids[:last]
}

// load puts keys at one member until the returned function is called. That function fails the test
// if one of them is lost.
func (x *mix) load(at int) (stop func()) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{x.members[at].Addr}})
	check(x.t, err)
	x.t.Cleanup(func() { _ = c.Close() })
	l := workload.Start(x.t, workload.Config{Prefix: fmt.Sprint("load", x.revision(), "/"),
		OnlyNew: true, Think: time.Microsecond})
	l.Add("", workload.Etcd(c))
	return func() { l.Finish(workload.Etcd(c)) }
}

// v2Put writes through the v2 API.
func (x *mix) v2Put(at int, key string) (code int, body string) {
	x.t.Helper()
	q, err := http.NewRequestWithContext(x.ctx(), http.MethodPut, "http://"+x.members[at].Addr+
		"/v2/keys/"+key+"?"+url.Values{"value": {key}}.Encode(), nil)
	check(x.t, err)
	resp, err := http.DefaultClient.Do(q)
	check(x.t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	check(x.t, err)
	return resp.StatusCode, string(b)
}

func (x *mix) v2Has(at int, key string) bool {
	x.t.Helper()
	resp, err := http.Get("http://" + x.members[at].Addr + "/v2/keys/" + key)
	check(x.t, err)
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// holds returns what a cairn tells the other members of its history.
func (x *mix) holds(at int) history.Position {
	x.t.Helper()
	resp, err := http.Get(x.members[at].PeerURL() + "/cairn/progress")
	check(x.t, err)
	defer resp.Body.Close()
	var page struct{ Holds history.Position }
	check(x.t, json.NewDecoder(resp.Body).Decode(&page))
	return page.Holds
}

// sameMembers waits until all members have the same member list.
func (x *mix) sameMembers() {
	x.t.Helper()
	testtime.Until(x.t, "agreement on the members", func() bool {
		lists := map[string]bool{}
		for _, c := range x.conns {
			l, err := pb.NewClusterClient(c).MemberList(x.ctx(), &pb.MemberListRequest{})
			check(x.t, err)
			text := ""
			for _, m := range l.Members {
				text += fmt.Sprintln(m.ID, m.Name, m.PeerURLs, m.ClientURLs, m.IsLearner)
				if m.Name == "" {
					return false
				}
			}
			lists[text] = true
		}
		return len(lists) == 1
	})
}

// running fails the test if a member has ended.
func (x *mix) running() {
	x.t.Helper()
	for i, m := range x.members {
		select {
		case <-m.Exited():
			x.t.Fatalf("member %d (%s) has ended:\n%s", i, m.Program.Kind, m.LogTail())
		default:
		}
	}
}

// TestCairnJoinsEtcd: a cairn joins etcds of each supported version while clients write. It
// follows, leads, restarts, stays while the etcds restart, and leaves.
func TestCairnJoinsEtcd(t *testing.T) {
	for _, version := range []string{"3.5", "3.6", "3.7"} {
		t.Run(version, func(t *testing.T) {
			p := etcdOf(t, version)
			x := start(t, p, p)
			r := rand.New(rand.NewPCG(1, 1))
			x.write(r, 100, 0, 1)
			stop := x.load(0)
			cairn := x.add(cairnProgram)
			x.write(r, 100, 0, 1, cairn)
			x.lead(cairn)
			x.write(r, 100, 0, 1, cairn)
			x.restart(1)
			x.restart(cairn)
			x.lead(0)
			stop()
			if version == "3.5" { // it encodes the following values differently
				if code, body := x.v2Put(0, "k"); code != http.StatusCreated {
					t.Fatal(code, body)
				}
				testtime.Until(x.t, "the v2 key at the cairn", func() bool {
					return x.v2Has(cairn, "k")
				})
			}
			x.agree()
			x.sameMembers()
			x.running()
			stop = x.load(1)
			x.remove()
			stop()
			x.running()
			x.restart(0)
			x.agree()
		})
	}
}

// TestEtcdJoinsCairn: an etcd joins cairns whose log has v2 writes, which would crash it. The etcd
// restarts, leads, and sends a snapshot to a cairn. No v2 key is lost by that.
func TestEtcdJoinsCairn(t *testing.T) {
	x := begin(t, nil, allEntries, cairnProgram, cairnProgram)
	for _, at := range []int{0, 1} {
		if code, body := x.v2Put(at, fmt.Sprint("before", at)); code != http.StatusCreated {
			t.Fatal(code, body)
		}
	}
	stop := x.load(0)
	etcd := x.add(etcdProgram, fewEntries(etcdProgram)...)
	for _, at := range []int{0, 1} {
		if code, body := x.v2Put(at, "beside"); code != http.StatusInternalServerError ||
			!strings.Contains(body, "is an etcd") {
			t.Fatal(code, body)
		}
	}
	x.restart(etcd)
	x.lead(etcd)
	stop()
	x.agree()
	x.fallBehind(rand.New(rand.NewPCG(1, 1)), 1)
	x.restart(0)
	x.running()
	if x.holds(0).Agrees(x.holds(1)) {
		t.Fatal("the members trust their marks beside an etcd")
	}
	x.remove()
	testtime.Until(x.t, "marks after the etcd has gone", func() bool {
		return x.holds(0).Agrees(x.holds(1))
	})
	for _, at := range []int{0, 1} {
		if !x.v2Has(at, "before0") || !x.v2Has(at, "before1") {
			t.Fatalf("member %d has lost keys of the v2 API", at)
		}
	}
	testtime.Until(x.t, "writes of the v2 API after the etcd has gone", func() bool {
		code, _ := x.v2Put(1, "after")
		return code == http.StatusCreated
	})
}

// TestCairnSparesEtcd34: an etcd 3.4 crashes at log entries that a cairn writes. So a cairn does
// not join such an etcd, and cairn's tools do not add a member there.
func TestCairnSparesEtcd34(t *testing.T) {
	p := etcdOf(t, "3.4")
	x := start(t, p, p, p)
	ctl := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(cairnProgram.Path,
			append([]string{"ctl", "--endpoints", x.members[0].Addr}, args...)...).CombinedOutput()
		if err == nil {
			t.Fatalf("%v: %s", args, out)
		}
		return string(out)
	}
	const advice = "upgrade it to etcd 3.5 first"
	if out := ctl("member", "add", "new", "--peer-urls", "http://127.0.0.1:1"); !strings.Contains(
		out, advice) {
		t.Fatal(out)
	}
	if out := ctl("member", "replace", fmt.Sprintf("%x", x.ids[2]), "new", "--peer-urls",
		"http://127.0.0.1:1"); !strings.Contains(out, advice) {
		t.Fatal(out)
	}
	list, err := pb.NewClusterClient(x.conns[0]).MemberList(x.ctx(), &pb.MemberListRequest{})
	check(t, err)
	if len(list.Members) != 3 {
		t.Fatal(list)
	}
	m, err := process.Joining(cairnProgram, t.TempDir(), "new", x.members)
	check(t, err)
	x.change(func(ctx context.Context, c pb.ClusterClient) error {
		_, err := c.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{m.PeerURL()}})
		return err
	})
	check(t, m.Spawn())
	t.Cleanup(func() { _ = m.Kill() })
	select {
	case <-m.Exited():
	case <-time.After(testtime.Patience):
		t.Fatal("the cairn has joined the cluster")
	}
	if out := m.LogTail(); !strings.Contains(out, advice) {
		t.Fatal(out)
	}
	x.write(rand.New(rand.NewPCG(1, 1)), 50, 0, 1, 2)
	x.restart(1)
	x.agree()
	x.running()
}

// TestNewClusterWithEtcd34: if a cairn and two etcds 3.4 start a new cluster together, the cairn
// cannot know the versions before. The members reject each other, and the etcds continue without
// the cairn.
func TestNewClusterWithEtcd34(t *testing.T) {
	p := etcdOf(t, "3.4")
	members, err := process.NewCluster(p, t.TempDir(), 3)
	check(t, err)
	members[2].Program = cairnProgram
	x := &mix{t: t, members: members}
	for _, m := range members {
		check(t, m.Spawn())
		t.Cleanup(func() { _ = m.Kill() })
	}
	for _, m := range members[:2] {
		x.connect(m)
	}
	awaitLog(t, members[2], "incompatible version")
	x.members = members[:2]
	x.write(rand.New(rand.NewPCG(1, 1)), 50, 0, 1)
	x.running()
}

// awaitLog waits until a member has logged a text.
func awaitLog(t *testing.T, m *process.Server, text string) {
	t.Helper()
	testtime.Until(t, text+" in the log", func() bool {
		return strings.Contains(m.Printed(), text)
	})
}
