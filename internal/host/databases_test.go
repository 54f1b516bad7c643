package host

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// noted are stores that remember the database that the next start opens, and count those that are
// removed.
type noted struct {
	images
	empty   atomic.Bool // the next databases have no content
	next    atomic.Pointer[machine.Machine]
	removed atomic.Int32
}

func note(from *Host) *noted { return &noted{images: images{from}} }

func (n *noted) Receive(
	ctx context.Context, index uint64, r io.Reader,
) (*machine.Machine, error) {
	if n.empty.Load() {
		return images{}.Receive(ctx, index, r)
	}
	return n.images.Receive(ctx, index, r)
}

func (n *noted) Use(m *machine.Machine) error { n.next.Store(m); return nil }

func (n *noted) Remove(m *machine.Machine) error {
	n.removed.Add(1)
	return n.images.Remove(m)
}

func presentImage(h *Host) Fetch {
	return func(context.Context, string) (uint64, io.ReadCloser, error) {
		return h.View().Applied, io.NopCloser(bytes.NewReader(nil)), nil
	}
}

// snapshotFrom returns the message of a snapshot that is newer than the log. data is what an etcd
// sends with it.
func snapshotFrom(from, to *Host, data []byte) *raftpb.Message {
	return &raftpb.Message{
		Type: raftpb.MsgSnap.Enum(),
		From: new(uint64(from.MemberID())),
		To:   new(uint64(to.MemberID())),
		Term: new(from.Term()),
		Snapshot: &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{
			Index:     new(from.View().Applied + 100),
			Term:      new(from.Term()),
			ConfState: to.View().Cluster.ConfState(),
		}},
	}
}

// The next start must open the database that is in use.
func TestASnapshotIsInstalledDuringAHeal(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		stores := note(hs[0])
		useStores(h, stores)
		putKey(t, hs[0], "k")
		time.Sleep(time.Second)
		healed := make(chan error)
		go func() { healed <- h.Heal(context.Background(), presentImage(hs[0])) }()
		time.Sleep(time.Second) // the heal flushes for 2 s
		l.isolate(h)
		stores.empty.Store(true)
		require.NoError(t, h.ProcessSnapshot(t.Context(), snapshotFrom(hs[0], h, nil),
			bytes.NewReader(nil)))
		time.Sleep(10 * time.Second)
		require.Same(t, stores.next.Load(), h.machine())
		require.NoError(t, h.Failed())
		go func() { <-healed }()
	})
}

// slowImages calls meanwhile between the copy of a database and its arrival.
type slowImages struct {
	images
	meanwhile func()
}

func (s slowImages) Receive(ctx context.Context, i uint64, r io.Reader) (*machine.Machine, error) {
	defer s.meanwhile()
	return s.images.Receive(ctx, i, r)
}

// What a heal or a failed snapshot has received must not fill the disk.
func TestUnusedDatabasesAreRemoved(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		h := hs[1]
		stores := note(hs[0])
		useStores(h, stores)
		release := holdApplier(h)
		putKey(t, hs[0], "k")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.Error(t, h.Heal(ctx, presentImage(hs[0])))
		release()
		require.EqualValues(t, 1, stores.removed.Load())
		require.Nil(t, stores.next.Load())

		stores.empty.Store(true)
		require.Error(t, h.ProcessSnapshot(t.Context(), snapshotFrom(hs[0], h, []byte("{")),
			bytes.NewReader(nil)))
		require.EqualValues(t, 2, stores.removed.Load())
	})
}

// The index of a start must not stay in memory beside the present one.
func TestTheRecordsOfAStartAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		propose(t, r.h, wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 50_000)})
		time.Sleep(time.Minute)
		r.crash()
		defer func() { require.NoError(t, r.h.Stop()) }()
		record := weak.Make(unsafe.StringData(r.h.View().KV.Get("k").Key()))
		putKey(t, r.h, "k")
		putKey(t, r.h, "k")
		time.Sleep(time.Minute)
		runtime.GC()
		require.True(t, record.Value() == nil)
	})
}

// The memory of a large deletion must become free without a further write.
func TestAnIdleMemberFreesDeletedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t).h
		defer func() { require.NoError(t, h.Stop()) }()
		var many pb.TxnRequest
		for i := range 5000 {
			many.Success = append(many.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: fmt.Append(nil, i)}}})
		}
		propose(t, h, wire.KindTxn, &many)
		propose(t, h, wire.KindPut, &pb.PutRequest{Key: []byte("3"), Value: make([]byte, 50_000)})
		time.Sleep(time.Minute)
		record := weak.Make(unsafe.StringData(h.View().KV.Get("3").Key()))
		propose(t, h, wire.KindDeleteRange,
			&pb.DeleteRangeRequest{Key: []byte("0"), RangeEnd: []byte("a")})
		time.Sleep(time.Second)
		runtime.GC()
		require.True(t, record.Value() == nil)
	})
}

// fillingDisk loses a free byte for each byte that is read from it.
type fillingDisk struct {
	vfs.FS
	free uint64
}

func (d *fillingDisk) Read(b []byte) (int, error) { d.free -= uint64(len(b)); return len(b), nil }

func (d *fillingDisk) GetDiskUsage(string) (pvfs.DiskUsage, error) {
	return pvfs.DiskUsage{AvailBytes: d.free}, nil
}

func TestAReceivedDatabaseDoesNotFillTheDisk(t *testing.T) {
	// A file must leave space for the database that is made of it.
	for start, left := range map[string]int{"cairn pairs 1\n": 310 << 20, "a file": 660 << 20} {
		synctest.Test(t, func(t *testing.T) {
			disk := &fillingDisk{free: 1 << 30}
			h := &Host{start: time.Now(), life: newLifecycle()}
			h.disks = &diskGauge{fs: disk, shared: new(replica.Shared), now: h.now, pause: h.pause}
			r := h.disks.whileDiskHasRoom(io.MultiReader(bytes.NewBufferString(start), disk))
			time.Sleep(time.Minute)
			_, err := io.CopyN(io.Discard, r, 1<<30)
			require.ErrorIs(t, err, errNoRoom)
			require.InDelta(t, left, disk.free, checkRoomEvery)
			require.ErrorIs(t, h.disks.refuseWithoutRoom(t.Context()), errNoRoom)
			time.Sleep(4 * time.Minute)
			require.NoError(t, h.disks.refuseWithoutRoom(t.Context()))
		})
	}
}

// lateStores are the stores that a test gives to a running host.
type lateStores struct{ Stores }

func useStores(h *Host, stores Stores) { h.cfg.Stores.(*lateStores).Stores = stores }
