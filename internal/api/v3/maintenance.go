package v3

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

type maintenanceServer struct {
	pb.UnimplementedMaintenanceServer
	*service
	Maintenance
	backups atomic.Int64 // running calls of Snapshot
}

func (s *maintenanceServer) Status(
	ctx context.Context,
	_ *pb.StatusRequest,
) (*pb.StatusResponse, error) {
	v, size := s.View(), s.Size()
	me, _ := v.Cluster.Member(s.MemberID())
	r := &pb.StatusResponse{
		Header: s.message(0), Version: s.cfg.Version, DbSize: size.Total, DbSizeInUse: size.InUse,
		Leader: uint64(s.Leader()), RaftIndex: s.Committed(), RaftTerm: v.Term,
		RaftAppliedIndex: v.Applied,
		IsLearner:        me.IsLearner, StorageVersion: v.StorageVersion,
		DbSizeQuota: s.cfg.QuotaBytes,
		DowngradeInfo: &pb.DowngradeInfo{
			Enabled:       v.Downgrade.Enabled,
			TargetVersion: v.Downgrade.TargetVersion,
		},
	}
	if r.Leader == 0 {
		r.Errors = append(r.Errors, wire.ErrNoLeader.Error())
	}
	for _, a := range v.Alarms {
		r.Errors = append(r.Errors, alarmText(a))
	}
	return r, nil
}

// alarmText returns an alarm in the text form of protobuf, as etcd does.
func alarmText(a machine.Alarm) string {
	if a.Member == 0 {
		return "alarm:" + a.Type.String()
	}
	return fmt.Sprintf("memberID:%d alarm:%s", a.Member, a.Type)
}

func (s *maintenanceServer) Alarm(
	ctx context.Context,
	q *pb.AlarmRequest,
) (*pb.AlarmResponse, error) {
	res, err := s.propose(ctx, wire.KindAlarm, q, 0)
	if err != nil {
		return nil, err
	}
	r := &pb.AlarmResponse{Header: s.message(res.Rev)}
	for _, a := range res.Alarms {
		r.Alarms = append(r.Alarms, &pb.AlarmMember{MemberID: uint64(a.Member), Alarm: a.Type})
	}
	return r, nil
}

// Defragment returns when unused space has been returned to the file system. Other calls continue
// in the meantime.
func (s *maintenanceServer) Defragment(
	ctx context.Context,
	_ *pb.DefragmentRequest,
) (*pb.DefragmentResponse, error) {
	began := time.Now()
	if err := s.Maintenance.Defragment(ctx); err != nil {
		return nil, err
	}
	s.cfg.Metrics.defrag.Observe(time.Since(began).Seconds())
	return &pb.DefragmentResponse{}, nil
}

// bucketsByName returns the spaces of an etcd database in the order of their bucket names.
func bucketsByName() []engine.Space {
	spaces := slices.DeleteFunc(slices.Clone(engine.Spaces), func(s engine.Space) bool {
		return !s.InEtcd()
	})
	slices.SortFunc(spaces, func(a, b engine.Space) int {
		return strings.Compare(a.Bucket(), b.Bucket())
	})
	return spaces
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Hash returns the hash of the whole database. It differs between members, and is for tests only.
func (s *maintenanceServer) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	defer prometheus.NewTimer(s.cfg.Metrics.hash).ObserveDuration()
	records, _, err := s.Maintenance.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer records.Release()
	var sum uint32
	err = s.Maintenance.Scan(ctx, records, func(paced engine.View) (err error) {
		sum, err = hashDatabase(paced)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &pb.HashResponse{Header: s.message(0), Hash: sum}, nil
}

func hashDatabase(records engine.View) (sum uint32, _ error) {
	for _, sp := range bucketsByName() {
		sum = crc32.Update(sum, castagnoli, []byte(sp.Bucket()))
		err := records.Scan(sp, nil, nil, func(k, v []byte) bool {
			if sp == engine.Meta {
				switch string(k) {
				case "consistent_index", "term", "storageVersion":
					return true
				}
			}
			sum = crc32.Update(crc32.Update(sum, castagnoli, k), castagnoli, v)
			return true
		})
		if err != nil {
			return 0, err
		}
	}
	return sum, nil
}

// HashKV returns the hash of the records at a revision, which is the same on all members
// (v3-grpc.md section 16.6).
func (s *maintenanceServer) HashKV(
	ctx context.Context,
	q *pb.HashKVRequest,
) (*pb.HashKVResponse, error) {
	defer prometheus.NewTimer(s.cfg.Metrics.hashRev).ObserveDuration()
	if slices.Contains(metadata.ValueFromIncomingContext(ctx, wire.AwaitFilesKey), "true") {
		ctx = wire.WithAwaitFiles(ctx)
	}
	h, err := s.Maintenance.HashKV(ctx, q.Revision)
	if err != nil {
		return nil, err
	}
	return &pb.HashKVResponse{
		Header:          s.message(0),
		Hash:            h.Hash,
		CompactRevision: h.CompactRev,
		HashRevision:    h.Rev,
	}, nil
}

const snapshotChunk = 32 << 10

// maxBackups bounds the running calls of Snapshot. Each has large buffers, reads the whole
// database, and keeps deleted records on the disk. Each needs limitPerBackup of the memory limit.
const (
	maxBackups     = 16
	limitPerBackup = 128 << 20
)

func tooManyBackups(limit int) error {
	return status.Errorf(codes.ResourceExhausted,
		"cairn: this member already sends %d snapshots: try again later, or use another member",
		limit)
}

// Snapshot streams the state as an etcd database file, followed by its SHA-256. Other calls
// continue in the meantime.
func (s *maintenanceServer) Snapshot(
	_ *pb.SnapshotRequest,
	st pb.Maintenance_SnapshotServer,
) error {
	defer s.backups.Add(-1)
	limit := int(s.cfg.Memory.Count(limitPerBackup, maxBackups))
	if int(s.backups.Add(1)) > limit {
		return tooManyBackups(limit)
	}
	defer prometheus.NewTimer(s.cfg.Metrics.snapshot).ObserveDuration()
	records, state, err := s.Maintenance.Snapshot(st.Context())
	if err != nil {
		return err
	}
	defer records.Release()
	version := state.StorageVersion // the stream takes long, and must not keep state in memory
	image, err := snapshot.Plan(st.Context(), records, snapshot.Options{
		All:  s.View().Tree.Used(),
		Skip: []engine.Space{engine.Requests}, // clients of a restored cluster begin anew
		Cuts: map[engine.Space][][]byte{engine.Key: revisionCuts(state.KV.Rev())},

		Replace: state.ForBackup(),
	})
	if err != nil {
		return status.Errorf(codes.Internal, "cairn: cannot lay out the database file: %v", err)
	}
	w := &snapshotWriter{
		st:      st,
		version: version,
		left:    uint64(image.Size()),
		sum:     sha256.New(),
	}
	if _, err := image.WriteTo(w); err != nil {
		return err
	}
	if err = st.Send(&pb.SnapshotResponse{Blob: w.sum.Sum(nil), Version: version}); err == nil {
		s.cfg.Metrics.lastBackup.Store(time.Now())
	}
	return err
}

// ForwardKey is a metadata key for MoveLeader. With the value true, a member that does not lead
// passes the request to the leader. It is for the web console, which reaches only one member.
const ForwardKey = "cairn-forward"

func (s *maintenanceServer) MoveLeader(
	ctx context.Context,
	q *pb.MoveLeaderRequest,
) (*pb.MoveLeaderResponse, error) {
	forward := slices.Contains(metadata.ValueFromIncomingContext(ctx, ForwardKey), "true")
	if !s.IsLeader() && !forward {
		return nil, wire.ErrNotLeader
	}
	m, ok := s.View().Cluster.Member(cluster.ID(q.TargetID))
	if !ok || m.IsLearner {
		return nil, wire.ErrBadLeaderTransferee
	}
	if m.ID == s.Leader() {
		return &pb.MoveLeaderResponse{}, nil
	}
	if err := s.Maintenance.MoveLeader(ctx, m.ID); err != nil {
		return nil, err
	}
	return &pb.MoveLeaderResponse{}, nil
}
