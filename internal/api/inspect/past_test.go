package inspect

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// newServer returns the service of the only member of a cluster.
func newServer(m *apitest.Member) *Server {
	g := &access.GRPC{State: m}
	return New(Config{Member: m, Access: g, Samples: &access.Samples{},
		Allow: func(_ context.Context, _ func(*access.Cost)) error { return nil }})
}

func named(rows []*inspectpb.Child, name string) *inspectpb.Child {
	for _, r := range rows {
		if string(r.Name) == name {
			return r
		}
	}
	return nil
}

// TestGrowth: a row says how large it was, or that it was too small to be known.
func TestGrowth(t *testing.T) {
	m := apitest.NewMember(t)
	put := func(key string, size int) {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: make([]byte, size)})
	}
	for i := range 100 {
		put(fmt.Sprintf("big/%02d", i), 1000)
	}
	put("small/x", 1)
	s := newServer(m)
	now := time.Now()
	s.growth.add(measure(m.KV(), now.Add(-2*time.Hour)))
	was := m.KV().Bytes(wire.Prefix("big/"))
	put("big/new", 500)
	s.growth.add(measure(m.KV(), now.Add(-time.Hour)))
	put("small/y", 10_000)
	s.growth.add(measure(m.KV(), now))

	page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Order: inspectpb.Order_GROWTH})
	require.NoError(t, err)
	require.Equal(t, now.Add(-time.Hour).Unix(), page.SizesSince)
	require.Equal(t, "small/", string(page.Children[0].Name))
	require.True(t, page.Children[0].GrowthAtLeast)
	big := page.Children[1]
	require.Equal(t, big.Bytes, big.BytesBefore)
	require.False(t, big.GrowthAtLeast)
	require.Equal(t, m.KV().Bytes(wire.Range{}), page.Total.Bytes)

	page, err = s.Tree(t.Context(), &inspectpb.TreeRequest{Span: 86_400})
	require.NoError(t, err)
	require.Equal(t, now.Add(-2*time.Hour).Unix(), page.SizesSince)
	require.Equal(t, was, named(page.Children, "big/").BytesBefore)
	for range 2 * byTenMinutes {
		now = now.Add(time.Minute)
		s.growth.add(sizes{at: now})
	}
	require.Len(t, s.growth.minutes, byMinute)
	require.LessOrEqual(t, len(s.growth.tens), byTenMinutes)
}

func TestWhatDoesNotChangeDoesNotGrow(t *testing.T) {
	m := apitest.NewMember(t)
	put := func(key string, size int) {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: make([]byte, size)})
	}
	deep := strings.Repeat("d/", maxDepth+1)
	keys := []string{"still", "rewritten", "longer", "folder/", "folder/x", deep + "x"}
	for _, key := range keys {
		put(key, 90_000)
	}
	put("tiny", 1)
	s := newServer(m)
	s.growth.add(measure(m.KV(), time.Now()))
	put("rewritten", 90_000)
	put("longer", 90_500)
	put("folder/", 90_007)

	growth := func(prefix string, limit int32) (map[string]int64, *inspectpb.Child) {
		page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Prefix: []byte(prefix),
			Order: inspectpb.Order_GROWTH, Limit: limit})
		require.NoError(t, err)
		grown := map[string]int64{}
		for _, c := range page.Children {
			grown[string(c.Name)] = c.Bytes - c.BytesBefore
		}
		return grown, page.Rest
	}
	all, _ := growth("", 0)
	require.Equal(t, map[string]int64{"still": 0, "rewritten": 0, "longer": 500, "folder/": 7,
		"d/": 0, "tiny": 0}, all)
	inFolder, _ := growth("folder/", 0)
	require.Equal(t, map[string]int64{"folder/": 7, "folder/x": 0}, inFolder)
	below, _ := growth(deep[2:], 0)
	require.Equal(t, map[string]int64{deep: 0}, below)

	put("new", 2000) // its old size is not known exactly, which must not make the others grow
	_, rest := growth("", 3)
	require.Equal(t, rest.Bytes, rest.BytesBefore)
}

// TestUseOfPrefixes: rows have the rates and watchers of their keys, also small rows that are used
// a lot.
func TestUseOfPrefixes(t *testing.T) {
	synctest.Test(t, testUseOfPrefixes)
}

func testUseOfPrefixes(t *testing.T) {
	m := apitest.NewMember(t)
	for i := range 2 * samples {
		m.Command(wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "p/%04d/x", i)})
	}
	s := newServer(m)
	use := func(n int, count func(*access.Cost)) {
		for range n {
			s.cfg.Samples.Take(t.Context(), s.cfg.Access, access.Operations, count)
		}
	}
	use(30, func(c *access.Cost) { c.Read(wire.One("p/0777/x")) })
	use(10, func(c *access.Cost) { c.Read(wire.Prefix("p/0007/")) })
	use(5, func(c *access.Cost) { c.Write(wire.One("p/0007/x")) })
	use(7, func(c *access.Cost) { c.Write(wire.One("q/x")) })
	s.cfg.Samples.Tick()
	page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Prefix: []byte("p/"),
		Order: inspectpb.Order_READS, Limit: 3})
	require.NoError(t, err)
	require.Equal(t, "p/0777/", string(page.Children[0].Name))
	require.EqualValues(t, 30, page.Children[0].Reads.PerSecond)
	require.Zero(t, page.Children[0].Reads.Error)
	require.Equal(t, "p/0007/", string(page.Children[1].Name))
	require.EqualValues(t, 5, page.Children[1].Writes.PerSecond)
	require.EqualValues(t, 5, page.Total.Writes.PerSecond)
	require.EqualValues(t, 2*samples-3, page.Rest.Keys)
	require.Empty(t, page.Missing)

	again, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Prefix: []byte("p/"),
		Order: inspectpb.Order_READS, Limit: 3})
	require.NoError(t, err)
	require.Equal(t, page.Children[0].Reads, again.Children[0].Reads)
	require.Len(t, s.counted.answers, 1, "the same question is counted once in a second")
	for i := range 2 * mostRates {
		_, err := s.counted.of(&ratesOf{More: i}, s.rates)
		require.NoError(t, err)
	}
	require.LessOrEqual(t, len(s.counted.answers), mostRates)
}

// TestHappenings: what several members have seen appears once.
func TestHappenings(t *testing.T) {
	m := apitest.NewMember(t)
	now := time.Now()
	a, b := &past{}, &past{}
	for i, p := range []*past{a, b} {
		at := now.Add(time.Duration(i) * time.Second)
		p.compare(stateOf(m.View(), m.ID), at)
	}
	m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("k")})
	m.Command(wire.KindCompaction, &pb.CompactionRequest{Revision: 2})
	m.Alarm(pb.AlarmType_NOSPACE)
	a.compare(stateOf(m.View(), 0), now.Add(2*time.Second))
	a.compare(stateOf(m.View(), 7), now.Add(3*time.Second))
	b.compare(stateOf(m.View(), 7), now.Add(4*time.Second))
	m.Command(wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE,
		MemberID: uint64(m.ID), Alarm: pb.AlarmType_NOSPACE})
	b.compare(stateOf(m.View(), 7), now.Add(5*time.Second))
	var all []told
	for name, p := range map[string]*past{"a": a, "b": b} {
		for _, h := range p.tell().Happenings {
			all = append(all, told{h, name})
		}
	}
	var codes []string
	for _, h := range merge(all) {
		codes = append(codes, h.Code+" "+h.member)
	}
	require.ElementsMatch(t, []string{"alarm-ended b", "leader a", "alarm a", "compaction a",
		"no-leader a", "start b", "start a"}, codes)
	for i := range 3 * mostHappenings {
		a.happened(now, "x", fmt.Sprint(i), nil)
	}
	require.Len(t, a.tell().Happenings, mostHappenings)
}
