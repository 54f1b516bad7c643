package measure

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

// restoreArgs returns the command that restores a member into the folder "restored".
func (a *site) restoreArgs(from ...string) []string {
	return append([]string{"restore", "--data-dir", filepath.Join(a.dir, "restored", "data"),
		"--initial-cluster", "default=" + process.Advertised,
		"--initial-advertise-peer-urls", process.Advertised}, from...)
}

// startRestored starts that member.
func (a *site) startRestored(ctx context.Context) (*subject, error) {
	s, err := newSubject(ctx, a.program, filepath.Join(a.dir, "restored"), a.plan, a.args...)
	if err == nil {
		a.servers = append(a.servers, s.Server)
	}
	return s, err
}

// restore measures a restore, and checks its number of keys.
func (a *site) restore(ctx context.Context, keys int, from ...string) (report.Sample, error) {
	syscall.Sync()
	sample, err := a.run(ctx, a.restoreArgs(from...)...)
	if err != nil {
		return nil, err
	}
	s, err := a.startRestored(ctx)
	if err != nil {
		return nil, err
	}
	return sample, errors.Join(holds(ctx, s.Server, keys), s.Kill(), os.RemoveAll(s.Dir))
}

// restoreAll measures a restore that replays the whole log of s. It leaves s paused.
func (a *site) restoreAll(ctx context.Context, s *subject, keys int) (report.Sample, error) {
	if err := errors.Join(a.awaitShipped(ctx, s), s.Pause(), a.dropBases(1)); err != nil {
		return nil, err
	}
	return a.restore(ctx, keys, a.URL, "--archive-key-file", a.keyFile, "--at", "latest")
}

// putEach sends n puts, one in each request, to all keys of the plan's space in mixed order.
func (s *subject) putEach(ctx context.Context, clients, n int) error {
	cs, err := s.dial(ctx, min(clients, 4))
	if err != nil {
		return err
	}
	var sent atomic.Int64
	step := stride(s.plan.Space)
	return errors.Join(each(clients, func(c int) (err error) {
		b, r := newPutBody(loadPrefix), newRand(c)
		for i := int(sent.Add(1)); i <= n && err == nil; i = int(sent.Add(1)) {
			err = cs[c%len(cs)].Invoke(ctx, methodPut, b.set(i*step%s.plan.Space, r), new(int), raw)
		}
		return err
	}), cs.close())
}

// replayPuts divides the puts of a log by the whole time of `cairn restore`.
func replayPuts(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.startArchived(ctx, 1)
	if err != nil {
		return nil, err
	}
	n := a.plan.ArchivePuts
	if err := s.putEach(ctx, a.plan.Clients, n); err != nil {
		return nil, err
	}
	sample, err := a.restoreAll(ctx, s, min(n, a.plan.Space))
	if err == nil {
		sample[report.Throughput] = float64(n) / sample[report.Time]
	}
	return sample, err
}

// archiveMemory compares the peaks of a member and of a restore at two lengths of the log.
// Compactions keep the state at one size, so only the archive grows.
func archiveMemory(ctx context.Context, a *site) (_ report.Sample, err error) {
	s, err := a.startArchived(ctx, 1)
	if err != nil {
		return nil, err
	}
	c, err := s.Dial()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	const passes = 5 // over all keys, in the short log
	keys := max(1, a.plan.ArchivePuts/passes)
	var member, restore [2]float64
	for i, more := range []int{passes, 9 * passes} {
		for range more {
			err := errors.Join(s.load(ctx, loadPrefix, keys), compactAll(ctx, c, true))
			if err != nil {
				return nil, err
			}
		}
		sample, err := a.restoreAll(ctx, s, keys)
		m, memoryErr := s.Memory()
		if err := errors.Join(err, memoryErr, s.Resume()); err != nil {
			return nil, err
		}
		member[i], restore[i] = float64(m.Peak), sample[report.Memory]
	}
	return report.Sample{report.Memory: restore[1], report.MemberGrew: member[1] / member[0],
		report.RestoreGrew: restore[1] / restore[0]}, nil
}

// restoreBase compares the restore of a base with that of a backup of the same keys.
func restoreBase(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.startLarge(ctx)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(a.dir, "backup.db")
	if err := s.backup(ctx, file); err != nil {
		return nil, err
	}
	sample, err := a.restoreAll(ctx, s, a.plan.Keys)
	if err != nil {
		return nil, err
	}
	backup, err := a.restore(ctx, a.plan.Keys, file)
	sample[report.OfBackup] = sample[report.Time] / backup[report.Time]
	return sample, err
}

// promote measures the time from `cairn archive promote` to the first write of the standby.
func promote(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.startLarge(ctx)
	if err != nil {
		return nil, err
	}
	standby := exec.CommandContext(ctx, a.program.Path,
		a.restoreArgs(a.URL, "--archive-key-file", a.keyFile, "--follow")...)
	out, err := standby.StdoutPipe()
	standby.Stderr = standby.Stdout
	if err := errors.Join(err, s.Kill(), standby.Start()); err != nil {
		return nil, err
	}
	var begin time.Time
	lines, said := bufio.NewScanner(out), ""
	for err == nil && lines.Scan() {
		if said += lines.Text() + "\n"; begin.IsZero() && strings.Contains(said, "following") {
			begin = time.Now()
			_, err = a.run(ctx, append([]string{"archive", "promote", "--force"}, a.flags()...)...)
		}
	}
	if err != nil {
		_ = standby.Process.Kill()
	}
	if err := errors.Join(err, standby.Wait()); err != nil {
		return nil, fmt.Errorf("measure: the standby: %w\n%s", err, said)
	}
	if s, err = a.startRestored(ctx); err != nil {
		return nil, err
	}
	if err := s.load(ctx, "first", 1); err != nil {
		return nil, err
	}
	took := time.Since(begin)
	return report.Sample{report.Time: took.Seconds()}, holds(ctx, s.Server, a.plan.Keys)
}

// storeLatency is what a request to S3 takes in the row that reads many objects.
const storeLatency = 30 * time.Millisecond

// readObjects measures the reader, in this process, on many small log objects of a distant store.
func readObjects(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.startArchived(ctx, 1, "--archive-every", "1ms")
	for n := 0; err == nil && n < a.plan.ArchiveObjects; n = a.logObjects() {
		err = s.putEach(ctx, 1, a.plan.ArchiveObjects-n) // a put makes at most one object
	}
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.Stop(), a.dropBases(1)); err != nil {
		return nil, err
	}
	a.Store = objectstest.Wrap(a.Store, objectstest.Delay(storeLatency))
	begin := time.Now()
	t, err := a.Find(ctx, archive.At{})
	if err != nil {
		return nil, err
	}
	r, err := a.Open(ctx, t, archive.At{Entry: t.To.Index}, archive.Options{Dir: a.dir})
	if err != nil {
		return nil, err
	}
	return report.Sample{report.Time: time.Since(begin).Seconds()}, r.Close()
}
