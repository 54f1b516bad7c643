package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// archiveScene has the rows of the archive. etcd has none, so a row compares cairn with itself.
func archiveScene(p *Plan) *scene {
	sc := &scene{standalone: true}
	add := func(work string, f archiveWork, t ...report.Target) {
		sc.rows = append(sc.rows, row{work: "archive: " + work, measure: f.measure, targets: t})
	}
	most := func(m report.Metric, v float64) report.Target {
		return report.Target{Metric: m, Bound: report.AtMost, Value: v}
	}
	least := func(m report.Metric, v float64) report.Target {
		return report.Target{Metric: m, Bound: report.AtLeast, Value: v}
	}
	// A delay counts only if the clients have reached their rate.
	rate := least(report.Throughput, 0.95*float64(p.ArchiveRate))
	add(fmt.Sprintf("put, %d clients", p.Clients), archivedPuts, least(report.Kept, 0.9))
	add(fmt.Sprintf("delay at %d puts/s", p.ArchiveRate), archiveDelay(1),
		most(report.Delay, 1.5), rate)
	add(fmt.Sprintf("election at %d puts/s", p.ArchiveRate), archiveDelay(3),
		never(report.MaxDelay, 3))
	add(fmt.Sprintf("replay %d puts", p.ArchivePuts), replayPuts, least(report.Throughput, 100_000))
	add(fmt.Sprintf("memory with %d puts, against a tenth", 10*p.ArchivePuts), archiveMemory,
		most(report.MemberGrew, 1.25), most(report.RestoreGrew, 1.25))
	add(fmt.Sprintf("write a base of %d keys", p.Keys), writeBase, most(report.OfBackup, 1))
	add(fmt.Sprintf("restore a base of %d keys", p.Keys), restoreBase, most(report.OfBackup, 2))
	add(fmt.Sprintf("promote to first write, %d keys", p.Keys), promote, most(report.Time, 10))
	add(fmt.Sprintf("read %d log objects, %v each", p.ArchiveObjects, storeLatency), readObjects,
		most(report.Time, 60))
	sc.rows[len(sc.rows)-1].once = true // a member needs minutes to write them
	return sc
}

// playStandalone measures rows that start their own servers.
func (r *Run) playStandalone(ctx context.Context, sc *scene) (err error) {
	s := &subject{plan: &r.Plan, members: []*process.Server{},
		Server: &process.Server{Program: r.Cairn, Dir: r.folder(r.Cairn.Kind), Args: r.args()}}
	for round := 0; round < r.Plan.Rounds && err == nil; round++ {
		for _, w := range sc.rows {
			if w.once && round > 0 {
				continue
			}
			if failed := r.measure(ctx, w, s); failed != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", w.work, failed))
			}
		}
	}
	return err
}

// site is an encrypted archive in a directory, and the servers of one measurement.
type site struct {
	*archive.Archive
	program process.Program
	plan    *Plan
	dir     string
	keyFile string
	args    []string // of all servers
	servers []*process.Server
}

type archiveWork func(context.Context, *site) (report.Sample, error)

func (work archiveWork) measure(ctx context.Context, s *subject) (_ report.Sample, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	url := filepath.Join(s.Dir, "archive")
	a := &site{Archive: &archive.Archive{URL: url, Store: objects.Dir(url)}, program: s.Program,
		plan: s.plan, dir: s.Dir, keyFile: filepath.Join(s.Dir, "key"), args: s.Args}
	defer func() {
		for _, server := range a.servers {
			err = errors.Join(err, server.Kill())
		}
		err = errors.Join(err, os.RemoveAll(a.dir))
	}()
	if err := os.MkdirAll(url, 0o700); err != nil {
		return nil, err
	}
	if _, err := a.run(ctx, "archive", "key", a.keyFile); err != nil {
		return nil, err
	}
	if a.Keys, err = archive.ReadKeys(a.keyFile); err != nil {
		return nil, err
	}
	return work(ctx, a)
}

// flags returns the flags that turn the archive on.
func (a *site) flags() []string {
	return []string{"--archive", a.URL, "--archive-key-file", a.keyFile}
}

// start starts a cluster without an archive, unless args name one.
func (a *site) start(ctx context.Context, members int, args ...string) (*subject, error) {
	dir := filepath.Join(a.dir, fmt.Sprint("cluster-", len(a.servers)))
	s, err := newCluster(ctx, a.program, dir, a.plan, members, slices.Concat(a.args, args)...)
	if s != nil {
		a.servers = append(a.servers, s.members...)
	}
	return s, err
}

// startArchived starts a cluster whose archive has an empty base.
func (a *site) startArchived(ctx context.Context, members int, args ...string) (*subject, error) {
	s, err := a.start(ctx, members, append(a.flags(), args...)...)
	if err != nil {
		return nil, err
	}
	return s, a.awaitBase(ctx)
}

// startLarge starts a member whose archive has the large store as its base.
func (a *site) startLarge(ctx context.Context) (*subject, error) {
	s, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(loadLarge(ctx, s), s.Stop()); err != nil {
		return nil, err
	}
	s.Args = append(s.Args, a.flags()...)
	if err := s.start(ctx); err != nil {
		return nil, err
	}
	return s, a.awaitBase(ctx)
}

// files returns the objects of all timelines that match a pattern, the oldest first.
func (a *site) files(pattern string) []string {
	found, _ := filepath.Glob(filepath.Join(a.URL, "*", pattern)) // the patterns are valid
	return found
}

func (a *site) bases() []string { return a.files("base/*/done") }
func (a *site) logObjects() int { return len(a.files("log/*/[0-9]*")) }

const archivePoll = 10 * time.Millisecond

func (a *site) awaitBase(ctx context.Context) error {
	for len(a.bases()) == 0 && ctx.Err() == nil {
		time.Sleep(archivePoll)
	}
	return ctx.Err()
}

// dropBases hides all but the oldest n bases from readers and from the leader.
func (a *site) dropBases(n int) (err error) {
	for _, done := range a.bases()[n:] {
		err = errors.Join(err, os.Remove(done))
	}
	return err
}

// awaitShipped waits until the archive has all writes of a server.
func (a *site) awaitShipped(ctx context.Context, s *subject) error {
	c, err := s.Dial()
	if err != nil {
		return err
	}
	now, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	if err := errors.Join(err, c.Close()); err != nil {
		return err
	}
	for ; ctx.Err() == nil; time.Sleep(10 * archivePoll) {
		if t, err := a.Find(ctx, archive.At{}); err != nil || t.To.Revision >= now.Header.Revision {
			return err
		}
	}
	return ctx.Err()
}

// run runs a command of cairn, and measures its time and its peak of memory.
func (a *site) run(ctx context.Context, args ...string) (report.Sample, error) {
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, a.program.Path, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	begin := time.Now()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	// The peak that wait(2) reports includes the memory of this process before the exec.
	for kB := 0.0; ; {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		if _, peak, ok := strings.Cut(string(status), "VmHWM:"); ok {
			_, _ = fmt.Sscan(peak, &kB)
		}
		select {
		case <-time.After(archivePoll):
		case err := <-ended:
			if err != nil {
				return nil, fmt.Errorf("measure: %q: %w\n%s", cmd.Args, err, &out)
			}
			return report.Sample{report.Time: time.Since(begin).Seconds(),
				report.Memory: 1024 * kB}, nil
		}
	}
}
