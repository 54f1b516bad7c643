//go:build e2e

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

var (
	lab         *disklab.Lab
	cairn, etcd program
)

func TestMain(m *testing.M) {
	var err error
	lab, err = disklab.Enter(buildPrograms)
	if err != nil {
		log.Fatal(err)
	}
	programs, err := findPrograms()
	if err != nil {
		log.Fatal(err)
	}
	cairn, etcd = programs[0], programs[1]
	os.Exit(m.Run())
}

// paddedClient stores each value many times over, so that the checked values fill whole blocks.
type paddedClient struct{ workload.Client }

func pad(value string) string { return strings.Repeat(value+" ", 1000) }

func (c paddedClient) Do(ctx context.Context, op *workload.Op) error {
	padded := *op
	padded.Value = pad(op.Value)
	err := c.Client.Do(ctx, &padded)
	padded.Value = op.Value
	*op = padded
	return err
}

// List leaves a damaged value as it is. The check then finds that nobody has written it.
func (c paddedClient) List(ctx context.Context, prefix string) ([]*mvccpb.KeyValue, int64, error) {
	kvs, rev, err := c.Client.List(ctx, prefix)
	for _, kv := range kvs {
		value, _, _ := strings.Cut(string(kv.Value), " ")
		if string(kv.Value) == pad(value) {
			kv.Value = []byte(value)
		}
	}
	return kvs, rev, err
}

// cutTest is a cluster with a checked load. Large overwrites beside it fill segments and tables.
type cutTest struct {
	*cluster
	t                             *testing.T
	load                          *workload.Load
	compactions, defragmentations atomic.Int64
	files                         map[string]map[string]bool // of the first member, by extension
}

func newCutTest(t *testing.T, p program, config clusterConfig) *cutTest {
	config.keys, config.valueSize, config.firstModel = 100, 20_000, disklab.Cloud
	c := &cluster{clusterConfig: config, lab: lab, program: p}
	t.Cleanup(func() { require.NoError(t, c.close()) })
	require.NoError(t, c.open(t.Context()))
	return &cutTest{cluster: c, t: t, files: map[string]map[string]bool{".wal": {}, ".sst": {}},
		load: workload.Start(t, workload.Config{OnlyNew: true, Timeout: time.Second})}
}

// cutUnderLoad cuts the power of all members after some megabytes of overwrites.
func (c *cutTest) cutUnderLoad(megabytes int, withUpkeep bool) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var workers sync.WaitGroup
	defer c.load.Stop()
	defer workers.Wait()
	defer cancel()
	repeat := func(work func(context.Context) error, every time.Duration, done *atomic.Int64) {
		workers.Go(func() {
			for pause(ctx, every) {
				if work(ctx) == nil {
					done.Add(1)
				}
			}
		})
	}
	var overwrites atomic.Int64
	for range 4 {
		c.load.Add("client", paddedClient{workload.Etcd(c.client)})
		repeat(randomPut(c.client, c.keys, 100_000), time.Millisecond, &overwrites)
	}
	if withUpkeep {
		repeat(c.compact, 200*time.Millisecond, &c.compactions)
		repeat(c.defragment, 100*time.Millisecond, &c.defragmentations)
	}
	c.load.GoesOn(20)
	testtime.Until(c.t, "enough work before the cut", func() bool {
		return overwrites.Load() >= int64(10*megabytes) &&
			(!withUpkeep || c.compactions.Load() > 0 && c.defragmentations.Load() > 0)
	})
	require.NoError(c.t, c.checkRunning())
	require.NoError(c.t, c.cutPower())
}

// restartAndVerify returns an error unless each member comes back with all acknowledged writes.
func (c *cutTest) restartAndVerify() error {
	ctx, cancel := context.WithTimeout(c.t.Context(), testtime.Patience)
	defer cancel()
	if err := c.start(ctx); err != nil {
		return err
	}
	for _, url := range c.urls() {
		client, err := connect(url)
		require.NoError(c.t, err)
		err = c.load.Verify(ctx, paddedClient{workload.Etcd(client)}, c.load.Prefix)
		_ = client.Close()
		if err != nil {
			return err
		}
	}
	return c.listAll(ctx)
}

func (c *cutTest) noteFiles() {
	dir := c.members[0].disk.Dir
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		seen := c.files[filepath.Ext(path)]
		if seen != nil {
			seen[path] = true
		}
		return err
	})
	require.NoError(c.t, err)
}

var fileSystems = map[string]disklab.FileSystem{"ext4": disklab.Ext4, "xfs": disklab.XFS}

func TestPowerCutsLoseNoAcknowledgedWrite(t *testing.T) {
	for name, fileSystem := range fileSystems {
		for size, cuts := range map[int]int{1: 15, 3: 6} {
			t.Run(fmt.Sprint(name, "-", size), func(t *testing.T) {
				c := newCutTest(t, cairn, clusterConfig{size: size, fileSystem: fileSystem})
				r := rand.New(rand.NewPCG(1, 1))
				for cut := range cuts {
					if cut%3 == 2 { // without a defragmentation, buffers and segments fill up
						c.cutUnderLoad(65+r.IntN(10), false)
					} else {
						c.cutUnderLoad(1+r.IntN(20), true)
					}
					c.noteFiles()
					require.NoError(t, c.restartAndVerify(), "after cut %d", cut)
				}
				segments, tables := len(c.files[".wal"]), len(c.files[".sst"])
				t.Logf("%d checked writes, %d compactions, %d defragmentations, %d segments, %d tables",
					len(c.load.Writes(0)), c.compactions.Load(), c.defragmentations.Load(),
					segments, tables)
				require.Greater(t, segments, cuts/3)
				require.Greater(t, tables, cuts/3)
			})
		}
	}
}

// This is the control: the same check passes for etcd, and fails for an etcd that does not sync.
func TestPowerCutsExposeAServerWithoutSyncs(t *testing.T) {
	for name, fileSystem := range fileSystems {
		t.Run(name, func(t *testing.T) {
			c := newCutTest(t, etcd, clusterConfig{size: 1, fileSystem: fileSystem})
			c.cutUnderLoad(1, false)
			c.members[0].Args = append(c.members[0].Args, "--unsafe-no-fsync")
			require.NoError(t, c.restartAndVerify())
			c.cutUnderLoad(1, false)
			err := c.restartAndVerify()
			require.Error(t, err)
			require.False(t, errors.Is(err, workload.ErrNoResponse), err)
			t.Logf("%.300s", err)
		})
	}
}
