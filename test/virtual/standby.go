package virtual

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
)

// Standby follows the archive of a Counted cluster, as "cairn restore --follow" does.
type Standby struct {
	disk     *disk
	dir      string
	revision atomic.Int64
}

// StartStandby starts the standby of the cluster. The archive must have a base. The standby fails
// the test if it stops before the end of the test, or has to begin again.
func (c *Cluster) StartStandby() *Standby {
	t := c.t
	s := &Standby{disk: newDisk(), dir: filepath.Join(c.dir, "standby")}
	require.NoError(t, os.Mkdir(s.dir, 0o700))
	engine, err := pebble.Open(s.disk, filepath.Join(s.dir, "db"), pebble.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, engine.Close()) })
	follower := &archive.Standby{
		Archive:  archive.New(c.ArchiveURL, c.store, archive.Keys{}),
		Options:  archive.Options{Dir: s.dir, Engine: engine},
		File:     filepath.Join(s.dir, datadir.ResumeFile),
		BaseFile: filepath.Join(s.dir, datadir.ResumeBase),
		Tell:     func(m archive.Moment, _ error) { s.revision.Store(m.Revision) },
	}
	timeline, err := follower.Archive.Find(t.Context(), archive.At{})
	require.NoError(t, err)
	require.NoError(t, follower.Begin(t.Context(), timeline))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if _, err := follower.Follow(t.Context()); !errors.Is(err, context.Canceled) {
			t.Errorf("the standby has stopped: %v", err)
		}
	}()
	t.Cleanup(func() { <-ended })
	c.standby = s
	return s
}

// Revision is that of the standby's data.
func (s *Standby) Revision() int64 { return s.revision.Load() }
