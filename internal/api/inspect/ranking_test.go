package inspect

import (
	"fmt"
	"math/rand/v2"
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

func TestThePlantedGrowerAndWriterComeFirst(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testPlanted(t, rand.New(rand.NewPCG(seed, 2))) })
		})
	}
}

func testPlanted(t *testing.T, rng *rand.Rand) {
	const grower, writer, other = "10.0.0.1", "10.0.0.2", "10.0.0.3"
	m := apitest.NewMember(t)
	s := newServer(m)
	folder := func() (name string) {
		for range 1 + rng.IntN(3) {
			name += string(rune('a'+rng.IntN(4))) + "/"
		}
		return name
	}
	store := func(key string, size int) {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: make([]byte, size)})
	}
	put := func(host, key string, size int) {
		sample(t, s, host, func(c *access.Cost) {
			c.Put(&wire.PutRequest{Key: []byte(key), Value: make([]byte, size)})
		})
		store(key, size)
	}

	grows, isWritten := folder(), folder()
	for i := range 40 {
		store(fmt.Sprint(folder(), i), rng.IntN(5000))
		store(fmt.Sprint(grows, "archive/", i), 20_000) // large, and at rest
	}
	s.growth.add(measure(m.KV(), time.Now()))
	spread := 1 + rng.IntN(60)
	for i := range 60 {
		put(grower, fmt.Sprint(grows, i%spread, "/", i), 4000)
		for range 3 {
			put(writer, fmt.Sprint(isWritten, "w", i%spread, "/state"), 10)
		}
		if i%3 == 0 {
			put(other, fmt.Sprint("metrics/", i), 3000)
		}
	}
	s.cfg.Samples.Tick()

	firstBy := func(order inspectpb.Order, planted string, isSplit bool) *inspectpb.Child {
		page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Order: order, Split: isSplit})
		require.NoError(t, err)
		name := string(page.Children[0].Name)
		require.True(t, strings.HasPrefix(name, planted) || strings.HasPrefix(planted, name),
			"%v: %s comes first, and not %s", order, name, planted)
		return page.Children[0]
	}
	for _, isSplit := range []bool{true, false} { // the console, and cairn top
		require.Equal(t, grower, firstBy(inspectpb.Order_GROWTH, grows, isSplit).TopGrower)
		require.Equal(t, writer, firstBy(inspectpb.Order_WRITES, isWritten, isSplit).Writes.TopUser)
	}
}

func TestDeletionsBesideAGrowerDoNotHideIt(t *testing.T) {
	m := apitest.NewMember(t)
	s := newServer(m)
	put := func(folder string, from, to int) {
		for i := from; i < to; i++ {
			m.Command(wire.KindPut,
				&pb.PutRequest{Key: fmt.Append(nil, folder, i), Value: make([]byte, 1000)})
		}
	}
	for _, folder := range []string{"/app/cache/", "/app/logs/", "/metrics/"} {
		put(folder, 0, 40)
	}
	s.growth.add(measure(m.KV(), time.Now()))
	m.Command(wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("/app/cache/"), RangeEnd: []byte("/app/cache0")})
	put("/app/logs/", 40, 70)
	put("/metrics/", 40, 45)

	for _, prefix := range []string{"", "/", "/app/"} {
		page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Prefix: []byte(prefix),
			Order: inspectpb.Order_GROWTH, Split: true})
		require.NoError(t, err)
		require.Equal(t, "/app/logs/", string(page.Children[0].Name), "below %q", prefix)
	}
}

func TestWhoDeletesAsMuchAsItAddsIsNoGrower(t *testing.T) {
	var a added
	a.add("cache", 9000)
	a.add("cache", -9000)
	a.add("log", 100)
	a.add("cleaner", -500)
	require.Equal(t, "log", a.top())
	for _, user := range []string{"a", "b", "c", "d", "e"} {
		a.add(user, 30)
	}
	a.shorten()
	require.Empty(t, a.top(), "those who have lost their names still count")
}
