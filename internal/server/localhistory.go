package server

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/replica"
)

const (
	// localHistoryBytes bounds the local history, unless the quota of the database is larger.
	localHistoryBytes = 2 << 30
	// localHistoryMargin stays free beyond the reserve at which a member refuses writes.
	localHistoryMargin = 256 << 20
)

// newLocalHistory must run before the host starts, whose compactions wait for it.
func (s *Server) newLocalHistory(revision int64) *archive.Local {
	s.past = archive.NewLocal(archive.LocalConfig{
		Dir:      s.dir.LocalHistoryPath(),
		Keep:     s.cfg.HistoryKeep,
		MaxBytes: max(localHistoryBytes, s.cfg.QuotaBackendBytes),
		Revision: revision,
		Logger:   s.log,
		Clock:    s.cfg.Env().Clock,
		Spare: func() int64 {
			u, err := s.fs.GetDiskUsage(s.dir.LocalHistoryDisk())
			if err != nil {
				return math.MaxInt64 / 2
			}
			disk := replica.Disk{Free: u.AvailBytes, Total: u.TotalBytes}
			return disk.Spare() - localHistoryMargin
		},
	})
	return s.past
}

func (s *Server) startLocalHistory() {
	s.past.Start(s.host, s.cfg.Inspect || s.cfg.Archive.URL != "")
	s.closers.push(s.past.Stop)
	s.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cairn_local_history_bytes",
		Help: "The size of the files of --history-keep.",
	}, func() float64 { return float64(s.past.Bytes()) }))
}

// noteStart gives the first writes of clients a time. A member that is far behind does not wait.
func (s *Server) noteStart(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s.past.Note(ctx)
	if s.audit != nil {
		s.audit.Resume(s.host.View().KV.Rev())
	}
}
