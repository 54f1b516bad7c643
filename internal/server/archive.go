package server

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/byurl"
)

// openArchive returns nil without --archive. It sends no request: a member starts while its store
// is down.
func (s *Server) openArchive() (*archive.Archive, error) {
	c := &s.cfg.Archive
	if c.URL == "" {
		return nil, nil
	}
	if url, timeline := archive.SplitURL(c.URL); timeline != "" {
		return nil, fmt.Errorf("--archive names a timeline, which only readers do: use %s", url)
	}
	if at, _ := objects.Parse(c.URL); at.Bucket == "" && isInside(at.Path, s.cfg.DataDir) {
		return nil, errors.New("--archive is inside --data-dir, and would be lost with it: " +
			"name a directory on another disk")
	}
	keys, err := archive.ReadKeys(c.KeyFile)
	if err != nil {
		return nil, err
	}
	store, release, err := byurl.Open(c.URL)
	if err != nil {
		return nil, fmt.Errorf("--archive: %w", err)
	}
	s.closers.push(release)
	return &archive.Archive{URL: c.URL, Store: store, Keys: keys}, nil
}

func isInside(path, dir string) bool {
	path, _ = filepath.Abs(path)
	dir, _ = filepath.Abs(dir)
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// readyHost leads only when it has published itself. Its log then has a command that tells it from
// all other logs.
type readyHost struct{ *host.Host }

func (h readyHost) IsLeader() bool {
	select {
	case <-h.Ready():
		return h.Host.IsLeader()
	default:
		return false
	}
}

func (s *Server) startShipper(a *archive.Archive) {
	if a == nil {
		return
	}
	state := machineConfig(&s.cfg)
	s.shipper = archive.Start(archive.Config{
		Archive: a,
		Member:  readyHost{s.host},
		Every:   s.cfg.Archive.Every,
		Keep:    s.cfg.Archive.Keep,
		Version: buildinfo.Read().Short(),
		Logger:  s.log,
		Settings: archive.Settings{MinLeaseTTLSeconds: state.MinLeaseTTLSeconds,
			MaxLearners: state.MaxLearners},
	})
	s.closers.push(s.shipper.Stop)
	s.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cairn_archive_delay_seconds",
		Help: "The age of the newest state that the archive can restore. 0 on followers.",
	}, func() float64 { return s.shipper.Status().Delay.Seconds() }))
}

func (s *Server) archiveReport() *doctor.Archive {
	if s.shipper == nil {
		return nil
	}
	status := s.shipper.Status()
	r := &doctor.Archive{Delay: status.Delay.Seconds(), Shared: status.Shared}
	if status.Err != nil {
		r.LastError = status.Err.Error()
	}
	return r
}
