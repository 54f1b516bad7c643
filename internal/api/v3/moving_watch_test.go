package v3

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// hangingDisk is the health of a member that is well until hang is called.
type hangingDisk struct {
	mu      sync.Mutex
	health  wire.Health
	changed chan struct{}
}

func (d *hangingDisk) DiskFull() bool { return false }

func (d *hangingDisk) Health() (wire.Health, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.health, d.changed
}

func (d *hangingDisk) Verdict() wire.Verdict {
	h, _ := d.Health()
	return wire.Verdict{Health: h}
}

func (d *hangingDisk) hang() {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.changed)
	d.health = wire.Health{Cause: wire.CauseLateLog, Stage: wire.StageLasting}
	d.changed = make(chan struct{})
}

// Without progress, an idle watch resumes at an old revision, which may be compacted.
func TestAnIdleWatchLearnsItsRevisionBeforeItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, disk := newMember(t), &hangingDisk{changed: make(chan struct{})}
		b.hub = watch.NewHub(b, b.KV().Rev(), 2)
		s := newTestServer(t, b, func(c *Config) {
			c.Health, c.ElectionTimeout = disk, time.Second
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ctx = metadata.AppendToOutgoingContext(ctx, "client-api-version", "3.7") // the Go client
		caller := new(rpc.Caller)
		defer caller.End()
		ctx = rpc.WithCaller(ctx, caller)
		w, err := pb.NewWatchClient(rpc.Local{Server: s.Server}).Watch(ctx)
		require.NoError(t, err)
		require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("idle"), ProgressNotify: true}}}))
		created, err := w.Recv()
		require.NoError(t, err)
		b.must(t, wire.KindPut, &pb.PutRequest{Key: []byte("other")})
		b.hub.Publish(b.KV().Rev(), nil)

		disk.hang()
		progress, err := w.Recv()
		require.NoError(t, err)
		require.Equal(t, created.WatchId, progress.WatchId)
		require.Equal(t, created.Header.Revision+1, progress.Header.Revision)
		_, err = w.Recv()
		require.Equal(t, codes.Unavailable, status.Code(err), err)
	})
}
