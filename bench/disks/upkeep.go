package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// These are numbers of puts a second beside upkeep.
const (
	upkeepRate  = 200
	trickleRate = 2
)

// quiet measures the load without upkeep, and remembers its median.
func (c *cluster) quiet(ctx context.Context) (report.Sample, error) {
	sample, err := c.runLoadFor(ctx, *loadLength, c.steadyStreams(upkeepRate)...)
	if err != nil {
		return nil, err
	}
	c.quietMedian = sample[report.P50]
	sample[report.OfQuiet] = sample[report.P99] / c.quietMedian
	return sample, nil
}

// during measures the load until work has ended. It lasts at least as long as other loads, because
// a member can do a part of the work after its response.
func during(work func(*cluster, context.Context) error) measurement {
	return func(c *cluster, ctx context.Context) (report.Sample, error) {
		streams := c.steadyStreams(upkeepRate)
		if c.quietMedian == 0 {
			before, err := c.runLoadFor(ctx, *loadLength/3, streams...)
			if err != nil {
				return nil, err
			}
			c.quietMedian = before[report.P50]
		}
		sample, err := c.runLoadBeside(ctx, work, *loadLength, streams...)
		if sample != nil {
			sample[report.OfQuiet] = sample[report.P99] / c.quietMedian
		}
		return sample, err
	}
}

// besideTrickle measures work beside so few puts that the log hardly needs its disk.
func besideTrickle(work func(*cluster, context.Context) error) measurement {
	return func(c *cluster, ctx context.Context) (report.Sample, error) {
		return c.runLoadBeside(ctx, work, 0, stream{call: c.put, rate: trickleRate, even: true})
	}
}

// runLoadBeside begins work after a second of load. The load lasts until its end, and for at least
// length.
func (c *cluster) runLoadBeside(ctx context.Context, work func(*cluster, context.Context) error,
	length time.Duration, streams ...stream) (report.Sample, error) {
	loading, endLoad := context.WithCancel(ctx)
	var load errgroup.Group
	var sample report.Sample
	// The load has a copy, because work can add a member.
	voters := &cluster{members: c.members}
	load.Go(func() (err error) {
		sample, err = voters.runLoad(loading, streams...)
		return err
	})
	pause(ctx, time.Second)
	took, failed := c.timeUpkeep(ctx, work)
	pause(ctx, length-time.Second-took)
	endLoad()
	if err := load.Wait(); err != nil {
		return nil, err
	}
	if failed == nil {
		sample[report.Time] = took.Seconds()
	}
	return sample, failed
}

func (c *cluster) timeUpkeep(ctx context.Context, work func(*cluster, context.Context) error) (
	time.Duration, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, *upkeepLimit)
	defer cancel()
	err := work(c, ctx)
	took := time.Since(began)
	if err != nil && took >= *upkeepLimit {
		err = fmt.Errorf("the work did not end within %g s", upkeepLimit.Seconds())
	}
	return took, err
}

func revision(ctx context.Context, c *clientv3.Client, opts ...clientv3.OpOption) (int64, error) {
	r, err := c.Get(ctx, "none", opts...)
	if err != nil {
		return 0, err
	}
	return r.Header.Revision, nil
}

func (c *cluster) compactWith(ctx context.Context, opts ...clientv3.CompactOption) error {
	newest, err := revision(ctx, c.client)
	if err != nil {
		return err
	}
	_, err = c.client.Compact(ctx, newest, opts...)
	if errors.Is(err, rpctypes.ErrCompacted) { // nobody has written since the last one
		return nil
	}
	return err
}

// compact removes all old values, and waits until one member has done so.
func (c *cluster) compact(ctx context.Context) error {
	return c.compactWith(ctx, clientv3.WithCompactPhysical())
}

// defragment takes one member after the other, as "etcdctl defrag --cluster" does.
func (c *cluster) defragment(ctx context.Context) error {
	for _, url := range c.urls() {
		if _, err := c.client.Defragment(ctx, url); err != nil {
			return err
		}
	}
	return nil
}

// backUp reads a snapshot from the leader. A backup belongs on another machine, so it is not kept.
func (c *cluster) backUp(ctx context.Context) error {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	client, err := connect(leader)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	r, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	size, err := io.Copy(io.Discard, r.Snapshot)
	if err == nil {
		err = c.checkBackupSize(size)
	}
	return errors.Join(err, r.Snapshot.Close())
}

// saveOnEachDisk runs "snapshot save" for all members at once, as a timer on each machine does. One
// slow disk alone would not delay the quorum.
func (c *cluster) saveOnEachDisk(ctx context.Context) error {
	tool := []string{c.program.Path, "ctl"}
	if c.program.Kind == process.Etcd {
		tool = []string{os.Getenv(etcdctlVariable)}
	}
	return c.each(func(m member) error {
		file := filepath.Join(m.disk.Dir, "backup.db")
		args := slices.Concat(tool[1:], []string{"--endpoints", m.url(), "snapshot", "save", file})
		out, err := exec.CommandContext(ctx, tool[0], args...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("snapshot save: %w: %s", err, out)
		}
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		return c.checkBackupSize(info.Size())
	})
}

func (c *cluster) checkBackupSize(size int64) error {
	if size < int64(c.keys*c.valueSize/2) {
		return fmt.Errorf("the backup has only %d bytes", size)
	}
	return nil
}

// addLearner starts a new member on a disk of the same model, and waits until it has caught up.
func (c *cluster) addLearner(ctx context.Context) error {
	var others []*process.Server
	for _, m := range c.members {
		others = append(others, m.Server)
	}
	learner, err := process.Joining(c.program.Program, filepath.Join(c.dir, "new"), "new", others)
	if err != nil {
		return err
	}
	err = poll(ctx, func() error { // a cluster refuses changes in its first seconds
		_, err := c.client.MemberAddAsLearner(ctx, []string{learner.PeerURL()})
		return err
	})
	if err != nil {
		return err
	}
	for range c.members { // the learner asks any member, so each must have applied the change
		if _, err := revision(ctx, c.client); err != nil {
			return err
		}
	}
	if err := c.addMember(learner); err != nil {
		return err
	}
	if err := learner.Spawn(); err != nil {
		return err
	}
	return c.awaitLearner(ctx, "http://"+learner.Addr)
}

// awaitLearner waits until a learner is at most a second behind.
func (c *cluster) awaitLearner(ctx context.Context, url string) error {
	client, err := connect(url)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	return poll(ctx, func() error {
		has, err := revision(ctx, client, clientv3.WithSerializable())
		if err != nil {
			return err
		}
		newest, err := revision(ctx, c.client)
		if err == nil && has < newest-upkeepRate {
			err = fmt.Errorf("the learner has revision %d of %d", has, newest)
		}
		return err
	})
}

// archiveFlags names an archive in memory, which stands for a store on another machine.
func (c *cluster) archiveFlags() []string {
	return []string{"--archive", filepath.Join(c.dir, "archive"), "--archive-key-file", "none"}
}

func (c *cluster) writeBase(ctx context.Context) error {
	args := append([]string{"archive", "base"}, c.archiveFlags()...)
	out, err := exec.CommandContext(ctx, c.program.Path, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("cairn archive base: %w: %s", err, out)
	}
	return nil
}
