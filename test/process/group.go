package process

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/testtime"
)

// Group has the members of a cluster.
type Group struct {
	T       testing.TB
	Members []*Member
}

// NewGroup starts a cluster of n members on this machine, named a, b, c and so on.
func NewGroup(t testing.TB, n int, flags ...string) *Group {
	t.Helper()
	g := &Group{T: t}
	for i := range n {
		g.Members = append(g.Members, NewMember(t, string(rune('a'+i)), flags...))
	}
	g.Start()
	return g
}

// Start starts all members for the first time.
func (g *Group) Start() {
	g.T.Helper()
	for _, m := range g.Members {
		// A second process would take the place of the first in m, and nothing would end the first.
		require.False(g.T, m.Running(), "member %s runs already", m.Name)
		m.Launch("--initial-cluster", g.Initial())
	}
	for _, m := range g.Members {
		m.Await()
	}
}

// Initial returns the value of --initial-cluster.
func (g *Group) Initial(more ...*Member) string {
	var parts []string
	for _, m := range append(append([]*Member(nil), g.Members...), more...) {
		parts = append(parts, m.Name+"="+m.PeerURL())
	}
	return strings.Join(parts, ",")
}

// Connect returns a client of some members, or of all if none are given.
func (g *Group) Connect(ms ...*Member) *clientv3.Client {
	g.T.Helper()
	if len(ms) == 0 {
		ms = g.Members
	}
	c := connect(g.T, nil, ms)
	g.T.Cleanup(func() { _ = c.Close() })
	return c
}

func connect(
	t testing.TB, from Place, ms []*Member, change ...func(*clientv3.Config),
) *clientv3.Client {
	t.Helper()
	cfg := clientv3.Config{TLS: ms[0].TLS, DialTimeout: testtime.Patience, Logger: zap.NewNop()}
	for _, m := range ms {
		cfg.Endpoints = append(cfg.Endpoints, m.URL())
	}
	if from != nil {
		cfg.DialOptions = []grpc.DialOption{grpc.WithContextDialer(from.Dial)}
	}
	for _, f := range change {
		f(&cfg)
	}
	c, err := clientv3.New(cfg)
	require.NoError(t, err)
	return c
}

// Leader waits until there is a leader, and returns it.
func (g *Group) Leader() *Member {
	g.T.Helper()
	var leader *Member
	testtime.Until(g.T, "a leader", func() bool {
		for _, m := range g.Members {
			// A frozen member must not use up the patience. A slow one is asked again.
			s := g.status(m, time.Second)
			if s != nil && s.Leader == s.Header.MemberId {
				leader = m
				return true
			}
		}
		return false
	})
	return leader
}

// Followers returns all members except the leader.
func (g *Group) Followers() []*Member { return g.Others(g.Leader()) }

// Others returns all members except one.
func (g *Group) Others(than *Member) (out []*Member) {
	for _, m := range g.Members {
		if m != than {
			out = append(out, m)
		}
	}
	return out
}

// Status returns the status of a member, or nil if it does not answer.
func (g *Group) Status(m *Member) *clientv3.StatusResponse { return g.status(m, testtime.Patience) }

func (g *Group) status(m *Member, wait time.Duration) *clientv3.StatusResponse {
	select {
	case <-m.Ended:
		return nil
	default:
	}
	c := connect(g.T, m.Place, []*Member{m})
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	s, err := c.Status(ctx, m.URL())
	if err != nil {
		return nil
	}
	return s
}

// Agree waits until all members have applied the same entries, and checks that they have the same
// data up to there. Entries of calls that clients have given up may still follow.
func (g *Group) Agree() {
	g.T.Helper()
	var rev int64
	same := func() bool {
		var first *clientv3.StatusResponse
		for _, m := range g.Members {
			s := g.Status(m)
			if s == nil {
				return false
			}
			if first == nil {
				first = s
			} else if s.RaftAppliedIndex != first.RaftAppliedIndex ||
				s.Header.Revision != first.Header.Revision {
				return false
			}
		}
		rev = first.Header.Revision
		return true
	}
	testtime.Until(g.T, "the same index on all members", same)
	g.requireSameData(rev)
}

func (g *Group) requireSameData(rev int64) {
	g.T.Helper()
	hashes := map[uint32]string{}
	for _, m := range g.Members {
		h, err := m.Connect().HashKV(testtime.Context(g.T), m.URL(), rev)
		require.NoError(g.T, err)
		hashes[h.Hash] += fmt.Sprintf("%s at %d of %d, ", m.Name, h.HashRevision, h.Header.Revision)
	}
	require.Len(g.T, hashes, 1, "the members have different data: %v", hashes)
}
