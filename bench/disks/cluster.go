package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

type clusterConfig struct {
	size       int                // 3 by default
	fileSystem disklab.FileSystem // ext4 by default
	firstModel disklab.Model      // while the cluster starts and is filled
	keys       int
	valueSize  int
	flags      []string
	archive    bool
	kubernetes bool // an API server fills and uses the cluster
}

// member is a server with a disk of its own. Its log is not on that disk.
type member struct {
	*process.Server
	disk *disklab.Disk
}

func (m member) url() string { return "http://" + m.Addr }

type cluster struct {
	clusterConfig
	lab     *disklab.Lab
	program program

	dir         string
	members     []member
	model       disklab.Model
	client      *clientv3.Client // has all endpoints
	api         *apiserver.Server
	quietMedian float64 // of a put without upkeep, in seconds; 0 until it is measured
}

// open starts a new cluster and fills it. The caller closes it, also after an error.
func (c *cluster) open(ctx context.Context) (err error) {
	c.dir, err = os.MkdirTemp(c.lab.Dir, "cluster")
	if err != nil {
		return err
	}
	servers, err := process.NewCluster(c.program.Program, c.dir, cmp.Or(c.size, 3))
	if err != nil {
		return err
	}
	c.model = c.firstModel
	for _, s := range servers {
		if err := c.addMember(s); err != nil {
			return err
		}
	}
	if err := c.start(ctx); err != nil {
		return err
	}
	c.client, err = connect(c.urls()...)
	if err != nil {
		return err
	}
	if c.kubernetes {
		return c.openAPI(ctx)
	}
	return c.fill(ctx, c.keys)
}

// addMember gives a server its disk and flags, and does not start it.
func (c *cluster) addMember(s *process.Server) error {
	disk, err := c.lab.NewDisk(cmp.Or(c.fileSystem, disklab.Ext4))
	if err != nil {
		return err
	}
	m := member{s, disk}
	c.members = append(c.members, m)
	s.Args = slices.Concat(s.Args, c.flags, []string{"--data-dir", filepath.Join(disk.Dir, "data"),
		"--advertise-client-urls", m.url(), "--quota-backend-bytes", "8000000000"})
	if c.archive {
		s.Args = append(s.Args, c.archiveFlags()...)
		if err := os.MkdirAll(filepath.Join(c.dir, "archive"), 0o700); err != nil {
			return err
		}
	}
	if *logDir != "" {
		s.Args = append(s.Args, "--log-level", "info")
		s.Dir = filepath.Join(*logDir, fmt.Sprint(c.program.Kind, "-", filepath.Base(disk.Dir)))
	}
	return errors.Join(os.MkdirAll(s.Dir, 0o755), disk.SetModel(c.model))
}

func (c *cluster) each(f func(member) error) error {
	return together(c.members, func(_ int, m member) error { return f(m) })
}

// start returns when each member answers a linearizable read.
func (c *cluster) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testtime.Patience)
	defer cancel()
	return c.each(func(m member) error {
		if err := m.disk.Launch(m.Spawn); err != nil {
			return err
		}
		return m.WaitReady(ctx)
	})
}

func (c *cluster) checkRunning() error {
	return c.each(func(m member) error {
		if m.Running() {
			return nil
		}
		return fmt.Errorf("member %s has ended:\n%s", m.Name(), m.LogTail())
	})
}

func (c *cluster) close() error {
	if c.api != nil {
		c.api.Kill()
	}
	if c.client != nil {
		_ = c.client.Close() // it reports only its own cancellation
	}
	err := errors.Join(c.setModel(disklab.Model{}),
		c.each(func(m member) error { return errors.Join(m.Kill(), m.disk.Close()) }))
	c.members, c.client, c.api = nil, nil, nil
	return errors.Join(err, os.RemoveAll(c.dir))
}

func (c *cluster) setModel(model disklab.Model) error {
	c.model = model
	return c.each(func(m member) error { return m.disk.SetModel(model) })
}

// cutPower ends all members, and mounts their disks again.
func (c *cluster) cutPower() error {
	err := c.each(func(m member) error {
		return errors.Join(m.disk.CutPower(), m.Kill(), m.disk.PowerOn())
	})
	return errors.Join(err, c.setModel(c.model))
}

func (c *cluster) urls() (all []string) {
	for _, m := range c.members {
		all = append(all, m.url())
	}
	return all
}

// roles returns the URLs of the leader and of a follower.
func (c *cluster) roles(ctx context.Context) (leader, follower string, err error) {
	for _, url := range c.urls() {
		status, err := c.client.Status(ctx, url)
		if err != nil {
			return "", "", err
		}
		if status.Leader == status.Header.MemberId {
			leader = url
		} else {
			follower = url
		}
	}
	if leader == "" {
		return "", "", errors.New("the cluster has no leader")
	}
	return leader, follower, nil
}

// connect returns etcd's client. It connects again quickly, so that it adds no time to a restart.
func connect(urls ...string) (*clientv3.Client, error) {
	quickly := grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: testtime.Patience,
		Backoff: backoff.Config{BaseDelay: pollPause, Multiplier: 1, MaxDelay: pollPause}})
	return clientv3.New(clientv3.Config{Endpoints: urls, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{quickly}})
}

const pollPause = 50 * time.Millisecond

// pause waits, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// poll calls f until it succeeds or ctx ends. Rows measure these waits, so the pause is fixed.
func poll(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil || !pause(ctx, pollPause) {
			return err
		}
	}
}
