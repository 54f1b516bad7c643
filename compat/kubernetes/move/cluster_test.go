package move

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// cluster has three members. Their addresses for clients never change, because API servers know
// them from their command line.
type cluster struct {
	t       *testing.T
	dir     string
	members []*process.Server
}

func startCluster(t *testing.T, p process.Program, dir string) *cluster {
	t.Helper()
	members, err := process.NewCluster(p, dir, 3, "--log-level", "info")
	check(t, err)
	c := &cluster{t, dir, members}
	for _, m := range members {
		check(t, m.Spawn())
	}
	t.Cleanup(func() {
		for _, m := range c.members {
			if t.Failed() {
				t.Logf("%s:\n%s", m.Name(), m.LogTail())
			}
			_ = m.Kill()
		}
	})
	for _, m := range members {
		check(t, m.WaitReady(c.ctx()))
	}
	return c
}

func (c *cluster) endpoints() string {
	var out []string
	for _, m := range c.members {
		out = append(out, "http://"+m.Addr)
	}
	return strings.Join(out, ",")
}

func (c *cluster) ctx() context.Context { return testtime.Context(c.t) }

// next returns a member that still runs another program. The leader is the last one, because an
// etcd that hands leadership over loses writes which other members have just sent to it.
func (c *cluster) next(p process.Program) int {
	c.t.Helper()
	last := -1
	for i, m := range c.members {
		if m.Program == p {
			continue
		}
		last = i
		leads := false
		c.ask(m, func(ctx context.Context, conn *grpc.ClientConn) error {
			s, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
			leads = s.GetLeader() == s.GetHeader().GetMemberId()
			return err
		})
		if !leads {
			return i
		}
	}
	return last
}

// takeOver ends a member, and starts another program on its data.
func (c *cluster) takeOver(i int, p process.Program) {
	c.t.Helper()
	m := c.members[i]
	check(c.t, m.Stop())
	m.Program = p
	check(c.t, m.Start(c.ctx()))
	c.same()
}

// replace removes a member, and adds a new one of another program at the same address for clients.
func (c *cluster) replace(i int, p process.Program) {
	c.t.Helper()
	old, others := c.members[i], slices.Delete(slices.Clone(c.members), i, i+1)
	var id uint64
	c.ask(old, func(ctx context.Context, conn *grpc.ClientConn) error {
		s, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		id = s.GetHeader().GetMemberId()
		return err
	})
	check(c.t, old.Stop()) // first, so that it finishes its calls
	c.ask(others[0], func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := pb.NewClusterClient(conn).MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
		return err
	})
	name := old.Name() + "-" + string(p.Kind)
	m, err := process.Joining(p, filepath.Join(c.dir, name), name, others, "--log-level", "info")
	check(c.t, err)
	m.Addr = old.Addr
	// It is a voter at once. A learner would reject the calls of the API servers.
	c.ask(others[0], func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := pb.NewClusterClient(conn).MemberAdd(ctx, &pb.MemberAddRequest{
			PeerURLs: []string{m.PeerURL()}})
		return err
	})
	c.members[i] = m
	check(c.t, m.Start(c.ctx()))
	c.same()
}

// same waits until all members have the data of a revision, and compares these data.
func (c *cluster) same() {
	c.t.Helper()
	var revision int64
	hashes := map[uint32]string{}
	for _, m := range c.members {
		c.ask(m, func(ctx context.Context, conn *grpc.ClientConn) error {
			r, err := pb.NewMaintenanceClient(conn).HashKV(ctx,
				&pb.HashKVRequest{Revision: revision})
			if err != nil {
				return err
			}
			revision = r.HashRevision
			hashes[r.Hash] = m.Name()
			return nil
		})
	}
	if len(hashes) != 1 {
		c.t.Fatalf("the members have different data at revision %d: %v", revision, hashes)
	}
}

// ask repeats a call of one member until it succeeds, with the timeout of etcdctl: an etcd that has
// just begun to lead may forget a change of the membership without an answer.
func (c *cluster) ask(m *process.Server, f func(context.Context, *grpc.ClientConn) error) {
	c.t.Helper()
	conn, err := m.Dial()
	check(c.t, err)
	defer conn.Close()
	call := func(ctx context.Context) error { return f(ctx, conn) }
	testtime.UntilNoError(c.t, "a successful call", testtime.Attempts(5*time.Second, call))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
