package inspect

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/peer"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// sample counts a call from a host, and does not carry it out.
func sample(t *testing.T, s *Server, host string, count func(*access.Cost)) {
	from := &peer.Peer{Addr: &net.TCPAddr{IP: net.ParseIP(host), Port: 1}}
	s.cfg.Samples.Take(peer.NewContext(t.Context(), from), s.cfg.Access, access.Operations, count)
}

func TestOnlyBytesThatStayMakeAGrower(t *testing.T) {
	const grower, overwriter, cache = "10.0.0.1", "10.0.0.2", "10.0.0.3"
	m := apitest.NewMember(t)
	s := newServer(m)
	put := func(host, key string, size int) {
		value := make([]byte, size)
		sample(t, s, host, func(c *access.Cost) {
			c.Put(&wire.PutRequest{Key: []byte(key), Value: value})
		})
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: value})
	}
	for i := range 20 {
		put(grower, fmt.Sprint("app/log/", i), 1000)
		put(overwriter, "app/state", 5000)
		put(cache, "app/cache", 5000)
		sample(t, s, cache, func(c *access.Cost) { c.Delete(wire.One("app/cache")) })
		m.Command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("app/cache")})
	}
	s.cfg.Samples.Tick()
	page, err := s.Tree(t.Context(), &inspectpb.TreeRequest{Order: inspectpb.Order_GROWTH})
	require.NoError(t, err)
	require.Equal(t, grower, page.Children[0].TopGrower)
}

func TestASampleAddsTheBytesOfAllCallsThatItStandsFor(t *testing.T) {
	var u usage
	u.addWrite(&access.Sample{User: "flood", Weight: 50, Added: 100})
	u.addWrite(&access.Sample{User: "rare", Weight: 1, Added: 1000})
	require.Equal(t, "flood", u.Added.top())
}

func TestAUserLearnsNoOtherGrowersName(t *testing.T) {
	for user, want := range map[string]string{"ann": "ann", "bob": "", "eve": ""} {
		u := usage{Added: added{"ann": 900, "bob": 100}}
		u.keepUser(user)
		require.Equal(t, want, u.Added.top(), user)
	}
}

func TestReadsDoNotPushAWrittenPrefixOutOfTheRows(t *testing.T) {
	s := newServer(apitest.NewMember(t))
	sample(t, s, "10.0.0.1", func(c *access.Cost) {
		for i := range 50 {
			c.Read(wire.One(fmt.Sprint("read", i%5, "/key")))
		}
		c.Delete(wire.One("written/key"))
	})
	s.cfg.Samples.Tick()
	q := &inspectpb.TreeRequest{Order: inspectpb.Order_WRITES, Limit: 2}
	page, err := s.Tree(t.Context(), q)
	require.NoError(t, err)
	require.Equal(t, "written/", string(page.Children[0].Name))
}
