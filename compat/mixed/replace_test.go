package mixed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func addresses(members []*process.Server) (addrs []string) {
	for _, m := range members {
		addrs = append(addrs, m.Addr)
	}
	return addrs
}

// settle waits until an etcd accepts a new member: all members have to be connected for 5 s.
// It asks with a URL that is in use, so it adds no member.
func (x *mix) settle() {
	for _, conn := range x.conns {
		x.again(func(ctx context.Context) error {
			_, err := pb.NewClusterClient(conn).MemberAdd(ctx,
				&pb.MemberAddRequest{PeerURLs: []string{x.members[0].PeerURL()}})
			if err != nil && strings.Contains(err.Error(), "Peer URLs already exists") {
				return nil
			}
			return fmt.Errorf("a member with a URL that is in use: %v", err)
		})
	}
}

// commandReplacesFirst replaces the first member by a new cairn with the command `member replace`.
func (x *mix) commandReplacesFirst(name string, clients *load) {
	x.t.Helper()
	m, err := process.Joining(cairnProgram, filepath.Join(x.t.TempDir(), name), name, x.members)
	check(x.t, err)
	cmd := exec.CommandContext(x.ctx(), cairnProgram.Path, "ctl", "--endpoints",
		strings.Join(addresses(x.members), ","), "member", "replace",
		fmt.Sprintf("%x", x.ids[0]), name, "--peer-urls", m.PeerURL())
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	check(x.t, cmd.Start())
	x.again(func(ctx context.Context) error {
		list, err := pb.NewClusterClient(x.conns[1]).MemberList(ctx, &pb.MemberListRequest{})
		if err == nil && len(list.Members) <= len(x.members) {
			err = errors.New("the command has not added a member")
		}
		return err
	})
	clients.use(addresses(x.members[1:]))
	check(x.t, m.Spawn())
	x.t.Cleanup(func() { _ = m.Kill() })
	if err := cmd.Wait(); err != nil {
		x.t.Fatalf("%v: %s", err, out.Bytes())
	}
	x.members = append(x.members[1:], m)
	x.conns, x.ids = x.conns[1:], x.ids[1:]
	x.connect(m)
	clients.use(addresses(x.members))
}

// replaceFirst replaces the first member by a new one.
func (x *mix) replaceFirst(p process.Program, name string, clients *load) {
	x.t.Helper()
	m, err := process.Joining(p, filepath.Join(x.t.TempDir(), name), name, x.members)
	check(x.t, err)
	last := len(x.conns) - 1
	cluster := pb.NewClusterClient(x.conns[last])
	var added *pb.MemberAddResponse
	x.again(func(ctx context.Context) error {
		added, err = cluster.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{m.PeerURL()},
			IsLearner: true})
		return err
	})
	check(x.t, m.Spawn())
	x.t.Cleanup(func() {
		_ = m.Kill()
		if x.t.Failed() {
			x.t.Logf("%s:\n%s", name, m.LogTail())
		}
	})
	x.again(func(ctx context.Context) error { // rejected until the new member has caught up
		_, err := cluster.MemberPromote(ctx, &pb.MemberPromoteRequest{ID: added.Member.ID})
		return err
	})
	x.members = append(x.members, m)
	x.connect(m)
	clients.use(addresses(x.members[1:]))
	x.lead(len(x.members) - 1)
	x.again(func(ctx context.Context) error {
		_, err := cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: x.ids[0]})
		return err
	})
	x.members, x.conns, x.ids = slices.Delete(x.members, 0, 1), slices.Delete(x.conns, 0, 1),
		slices.Delete(x.ids, 0, 1)
}

// again repeats a call until it succeeds. Each try has a limit of its own, because an etcd that
// leads drops a membership change without an answer if it has not finished the previous one.
func (x *mix) again(f func(context.Context) error) {
	x.t.Helper()
	testtime.UntilNoError(x.t, "a successful call", testtime.Attempts(10*time.Second, f))
}
