package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	flushesADay = 4320 // of a quiet member, which flushes every 20 s
	agedKeys    = 10
	agedRepeats = 7 // of each work, because it takes only milliseconds
)

// agedScene compares an old, quiet member with one that was restored from its backup.
func agedScene(p *Plan) *scene {
	sc := &scene{prepare: age}
	add := func(name string, work timedWork) {
		sc.rows = append(sc.rows, row{work: fmt.Sprintf("aged by %d flushes: %s", p.Flushes, name),
			measure: besideRestored(work),
			targets: targets{{Metric: report.OfRestored, Bound: report.AtMost, Value: 1.5}}})
	}
	add("start", timeStart)
	add("backup", timeCall(snapshot))
	add("hash", timeCall(hashKV))
	return sc
}

// age gives a server one small put for each flush, and compacts nothing. etcd has only one file,
// so it gets the puts without pauses. The data of cairn are written by the packages of this tree.
func age(ctx context.Context, s *subject) error {
	numbers := make([]int, s.plan.Flushes)
	for i := range numbers {
		numbers[i] = i % agedKeys
	}
	if s.Program.Kind == process.Etcd {
		return s.putNumbered(ctx, numbers, valueSize)
	}
	if err := errors.Join(s.Kill(), os.RemoveAll(s.DataDir())); err != nil {
		return err
	}
	me := cluster.Member{ID: 1, Name: s.Name(), PeerURLs: []string{s.PeerURL()}}
	replay := func(ctx context.Context, _ string, eng engine.Engine) (datadir.Replayed, error) {
		m, err := putAndFlush(ctx, eng, numbers)
		return datadir.Replayed{Machine: m, Cluster: 1}, err
	}
	_, err := datadir.Dir{FS: unsyncedFS{vfs.OS()}, Path: s.DataDir()}.Restore(ctx,
		datadir.Restoration{Replay: replay, Me: me.ID, Members: []cluster.Member{me}})
	if err != nil {
		return err
	}
	syscall.Sync()
	if err := s.start(ctx); err != nil {
		return err
	}
	return holds(ctx, s.Server, min(agedKeys, len(numbers)))
}

// putAndFlush applies a put for each number of a key, and flushes after each one.
func putAndFlush(ctx context.Context, eng engine.Engine, numbers []int) (*machine.Machine, error) {
	m, err := machine.Open(machine.Config{}, eng)
	if err != nil {
		return nil, err
	}
	r, value := newRand(0), make([]byte, valueSize)
	for _, n := range numbers {
		fill(value[:valueSize/2], r)
		index := m.Applied() + 1
		put := wire.Command{ID: index, Kind: wire.KindPut,
			Body: body(&pb.PutRequest{Key: key(loadPrefix, n), Value: value})}
		entry := &raftpb.Entry{Index: &index, Term: new(uint64(machine.FoundingTerm)),
			Data: wire.AppendCommand(nil, &put)}
		if err := m.Replay([]*raftpb.Entry{entry}); err != nil {
			return nil, err
		}
		if err := errors.Join(eng.Flush(), ctx.Err()); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// unsyncedFS leaves out the syncs of files and directories. They would take most of the time.
type unsyncedFS struct{ vfs.FS }

func (fs unsyncedFS) Create(name string, c vfs.WriteCategory) (vfs.File, error) {
	return unsynced(fs.FS.Create(name, c))
}

func (fs unsyncedFS) OpenDir(name string) (vfs.File, error) { return unsynced(fs.FS.OpenDir(name)) }

func unsynced(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) SyncData() error { return nil }

// timedWork does some work once, and returns its time.
type timedWork func(context.Context, *subject) (time.Duration, error)

func timeStart(ctx context.Context, s *subject) (time.Duration, error) {
	if err := s.Stop(); err != nil {
		return 0, err
	}
	began := time.Now()
	err := s.start(ctx)
	return time.Since(began), err
}

func timeCall(call operation) timedWork {
	return func(ctx context.Context, s *subject) (time.Duration, error) {
		cs, err := s.dial(ctx, 1)
		if err != nil {
			return 0, err
		}
		began := time.Now()
		err = call(ctx, s, cs[0], report.Sample{})
		took := time.Since(began)
		return took, errors.Join(err, cs.close())
	}
}

func hashKV(ctx context.Context, _ *subject, c *grpc.ClientConn, _ report.Sample) error {
	_, err := pb.NewMaintenanceClient(c).HashKV(ctx, &pb.HashKVRequest{})
	return err
}

// besideRestored gives the work to the server and to a restored one in turn, so that other load on
// the machine hits both.
func besideRestored(work timedWork) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		return s.restoring(ctx, func(file, dir string) (_ report.Sample, err error) {
			if _, err := restoreWith(ctx, s.restoreTool(), file, dir); err != nil {
				return nil, err
			}
			restored, err := newSubject(ctx, s.Program, dir, s.plan, s.Args...)
			if err != nil {
				return nil, err
			}
			defer func() { err = errors.Join(err, restored.Kill()) }()
			if err := s.Resume(); err != nil {
				return nil, err
			}
			var seconds [2]report.Values
			for range agedRepeats {
				for i, server := range []*subject{s, restored} {
					took, err := work(ctx, server)
					if err != nil {
						return nil, err
					}
					seconds[i] = append(seconds[i], took.Seconds())
				}
			}
			slices.Sort(seconds[0])
			slices.Sort(seconds[1])
			return report.Sample{report.Time: seconds[0].Median(),
				report.OfRestored: seconds[0].Median() / seconds[1].Median()}, nil
		})
	}
}
