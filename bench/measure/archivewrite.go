package measure

import (
	"cmp"
	"context"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
)

// archivedPuts compares the puts of a new member with an archive with those of one without.
func archivedPuts(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	plain, err := putMany(ctx, s)
	if err := errors.Join(err, s.Kill()); err != nil {
		return nil, err
	}
	syscall.Sync()
	if s, err = a.startArchived(ctx, 1); err != nil {
		return nil, err
	}
	sample, err := putMany(ctx, s)
	if err != nil {
		return nil, err
	}
	sample[report.Kept] = sample[report.Throughput] / plain[report.Throughput]
	sample[report.Extra] = sample[report.CPUPerOp] - plain[report.CPUPerOp]
	return sample, a.awaitShipped(ctx, s)
}

// sighting is the time at which a client, or a reader of the archive, has seen a revision.
type sighting struct {
	revision int64
	at       time.Time
}

// archiveDelay measures for each put the time from its answer until a reader finds it in the
// archive. A cluster of several members loses its leader half-way.
func archiveDelay(members int) archiveWork {
	return func(ctx context.Context, a *site) (report.Sample, error) {
		s, err := a.startArchived(ctx, members)
		if err != nil {
			return nil, err
		}
		tasks, ctx := errgroup.WithContext(ctx)
		if leader := s.Server; members > 1 {
			s.Server = s.follower()
			tasks.Go(func() error {
				time.Sleep(a.plan.Run)
				return leader.Kill()
			})
		}
		var answered, shipped []sighting
		var last atomic.Int64 // the last revision, as soon as it is known
		last.Store(math.MaxInt64)
		tasks.Go(func() (err error) {
			if answered, err = s.putAtRate(ctx, 2*a.plan.Run); err == nil {
				last.Store(answered[len(answered)-1].revision)
			}
			return err
		})
		tasks.Go(func() (err error) {
			shipped, err = a.observe(ctx, &last)
			return err
		})
		if err := tasks.Wait(); err != nil {
			return nil, err
		}
		var delays histogram
		for _, put := range answered {
			for shipped[0].revision < put.revision {
				shipped = shipped[1:]
			}
			delays.add(shipped[0].at.Sub(put.at))
		}
		return report.Sample{report.Throughput: float64(len(answered)) / (2 * a.plan.Run).Seconds(),
			report.Delay: delays.quantile(0.99), report.MaxDelay: delays.max()}, nil
	}
}

// observe reads the end of the archive whenever it grows, until it has the last revision.
func (a *site) observe(ctx context.Context, last *atomic.Int64) ([]sighting, error) {
	seen := []sighting{{}}
	for known := 0; seen[len(seen)-1].revision < last.Load() && ctx.Err() == nil; {
		time.Sleep(archivePoll)
		if n := a.logObjects(); n > known {
			t, err := a.Find(ctx, archive.At{})
			if err != nil {
				return nil, err
			}
			known, seen = n, append(seen, sighting{t.To.Revision, time.Now()})
		}
	}
	return seen, ctx.Err()
}

// putAtRate sends puts at the rate of the plan. It returns those that have succeeded, by revision.
// It uses cairn's client: with a call of gRPC for each put, a small machine misses the rate.
func (s *subject) putAtRate(ctx context.Context, d time.Duration) ([]sighting, error) {
	c, err := client.New(client.Config{Endpoints: []string{s.Addr}})
	if err != nil {
		return nil, err
	}
	answers := make([][]sighting, s.plan.Clients)
	var sent atomic.Int64
	var clients sync.WaitGroup
	begin := time.Now()
	for i := range answers {
		clients.Go(func() {
			r := newRand(i)
			for {
				due := time.Duration(sent.Add(1)) * time.Second / time.Duration(s.plan.ArchiveRate)
				if time.Sleep(due - time.Since(begin)); time.Since(begin) > d {
					return
				}
				one, cancel := context.WithTimeout(ctx, time.Second) // its leader may be dead
				resp, err := c.Put(one, string(key("put", r.IntN(s.plan.Space))),
					string(randomValue(valueSize, r)))
				if cancel(); err == nil {
					answers[i] = append(answers[i], sighting{resp.Header.Revision, time.Now()})
				}
			}
		})
	}
	clients.Wait()
	all := slices.Concat(answers...)
	slices.SortFunc(all, func(a, b sighting) int { return cmp.Compare(a.revision, b.revision) })
	if len(all) == 0 {
		err = errors.New("measure: no put has succeeded")
	}
	return all, errors.Join(err, c.Close())
}

// writeBase compares the longest write during a base with that during a backup.
func writeBase(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.startLarge(ctx)
	if err != nil {
		return nil, err
	}
	base, err := disturbed(func(context.Context, *subject, conn, report.Sample) error {
		return errors.Join(a.dropBases(0), a.awaitBase(ctx))
	})(ctx, s)
	if err != nil {
		return nil, err
	}
	// The backup goes to a file, because the base is on the member's disk, too.
	backup, err := disturbed(func(context.Context, *subject, conn, report.Sample) error {
		_, err := a.run(ctx, "snapshot", "save", filepath.Join(a.dir, "backup.db"),
			"--endpoints", s.Addr)
		return err
	})(ctx, s)
	return report.Sample{report.MaxWrite: base[report.MaxWrite], report.Failed: base[report.Failed],
		report.OfBackup: base[report.MaxWrite] / backup[report.MaxWrite]}, err
}
