package cairntest

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/leaseclock"
)

// stream is a stream of keep-alive requests of a client that has connected to Endpoint.
type stream struct {
	clock    *clock
	opened   time.Time
	announce func(lease, ttlSeconds int64)
	// askable is set for the Go clients of etcd and cairn. They plan their next renewal by each
	// response. Other libraries may take an announcement for the response to their next request.
	askable bool
	leases  map[client.LeaseID]bool // that it has renewed; clock.mu guards them
}

// Open is called by a member for each new stream.
func (k *clock) Open(ctx context.Context, announce func(int64, int64)) leaseclock.Stream {
	headers, _ := metadata.FromIncomingContext(ctx)
	if len(headers.Get(ownStream)) > 0 {
		return ignoredStream{}
	}
	s := &stream{clock: k, opened: time.Now(), announce: announce,
		leases:  map[client.LeaseID]bool{},
		askable: len(headers.Get(rpctypes.MetadataClientAPIVersionKey)) > 0}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.streams[s] = true
	return s
}

func (s *stream) Renewed(id int64) {
	s.clock.renewed(client.LeaseID(id), func(*lease) { s.leases[client.LeaseID(id)] = true })
}

func (s *stream) Responded(id int64) {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	s.clock.lease(client.LeaseID(id)).renewals++
}

func (s *stream) Close() {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	delete(s.clock.streams, s)
}

type ignoredStream struct{}

func (ignoredStream) Renewed(int64)   {}
func (ignoredStream) Responded(int64) {}
func (ignoredStream) Close()          {}

// memberStops notes that streams may end although their clients run. That holds also for the
// streams of other members, which may lose their quorum.
func (k *clock) memberStops() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for s := range k.streams {
		for id := range s.leases {
			k.lease(id).displaced = true
		}
	}
}
