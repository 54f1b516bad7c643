package server

import (
	"context"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// progressEvery is how often the log tells how far a long step of the start is.
const progressEvery = 2 * time.Second

// examineData reads the data directory, and prepares the take-over if it is that of an etcd.
func (s *Server) examineData(ctx context.Context) (*datadir.Start, error) {
	told := time.Now()
	return s.cfg.Dir().Examine(ctx, datadir.TakeOver{
		Choice:     s.cfg.TakeOver,
		NewCluster: s.cfg.ForceNewCluster,
		Machine:    machineConfig(&s.cfg),
		OpenFiles:  s.files.Database,
		Log:        wal.Options{Background: true},
		CheckStopped: func(newer []cluster.Member) error {
			if options := s.bootstrapOptions(); !s.cfg.ForceNewCluster {
				return options.CheckStopped(ctx, newer)
			}
			return nil
		},
		Progress: func(done, total int64) {
			if time.Since(told) < progressEvery {
				return
			}
			told = time.Now()
			s.log.Info("taking over the data of an etcd",
				"progress", fmt.Sprintf("%d %%", done*100/max(total, 1)),
				"megabytes", total/1e6)
		},
	})
}

// commitData is the first change of the data directory. Every refusal of a start comes before it.
func (s *Server) commitData(start *datadir.Start) error {
	if err := s.cfg.Dir().AcceptOffer(); err != nil { // without autopilot, nobody has decided
		return err
	}
	if err := start.Commit(); err != nil {
		return err
	}
	s.dir.State = start.Dir().State
	for _, w := range start.Warnings {
		s.log.Warn(w)
	}
	if taken := start.Taken; taken != nil {
		s.log.Info("took over the data of an etcd, whose files stay as they are",
			"dir", s.cfg.DataDir, "storage-version", taken.Version, "applied-index", taken.Applied,
			"took", time.Since(s.started).Round(time.Millisecond).String())
		s.log.Warn("tools that open member/snap/db do not work with cairn, and " +
			"\"etcdbrctl initialize\" deletes the data: see docs/guide/from-etcd.md")
	}
	return nil
}
