package server

import (
	"time"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/wire"
)

// report makes the report of this member, for "cairn doctor" and for the other members.
func (s *Server) report() *admin.Report { return &admin.Report{Member: s.host, Own: s.ownReport} }

// newInspect makes the Inspect service.
func (s *Server) newInspect() *inspect.Server {
	return inspect.New(inspect.Config{
		Member:  s.host,
		Access:  s.rpc.Access(),
		Allow:   s.rpc.Allow,
		Report:  s.report().Make,
		Others:  s.others.Open,
		Left:    s.host.Left,
		Owners:  s.rpc.Owners(),
		Audit:   s.audit,
		Samples: s.samples,
		Name:    s.cfg.ClusterName,
		Color:   s.cfg.ClusterColor,
		CanEdit: s.cfg.Console != console.ReadOnly,
	})
}

// certificateEnds returns when the first certificate of this member expires. It is zero without
// TLS.
func (s *Server) certificateEnds() (first time.Time) {
	for _, files := range []*tlsfiles.Source{s.tls.clients, s.tls.peers} {
		if files == nil {
			continue
		}
		if ends := files.Ends(); !ends.IsZero() && (first.IsZero() || ends.Before(first)) {
			first = ends
		}
	}
	return first
}

// ownReport returns the part of the report for "cairn doctor" that does not come from the host.
func (s *Server) ownReport() doctor.Report {
	n, p99, longest := s.syncs.Last()
	r := doctor.Report{
		Name:      s.cfg.Name,
		Server:    doctor.Cairn,
		Version:   Version,
		Release:   buildinfo.Read().Short(),
		Protocol:  int(wire.CurrentLevel),
		Quota:     max(0, s.cfg.QuotaBackendBytes),
		Sync:      doctor.Sync{Count: n, P99: p99.Seconds(), Longest: longest.Seconds()},
		PeerRisks: s.peerRisks(),
		Archive:   s.archiveReport(),
		Uptime:    time.Since(s.started).Seconds(),
		Watchers:  int64(s.host.Hub().Stats().Watchers),
		CertEnds:  s.certificateEnds(),
	}
	if s.clients != nil {
		r.Clients = int64(s.clients.Connections())
	}
	for _, p := range s.peers.Peers() {
		if p.Temporary {
			continue
		}
		out := doctor.Peer{
			ID:        p.ID.String(),
			Active:    p.Active,
			Since:     p.ActiveSince,
			RoundTrip: p.RoundTrip.Seconds(),
			ClockLag:  p.ClockDifference.Seconds(),
		}
		if p.LastError != nil && !p.Active {
			out.LastError = p.LastError.Error()
		}
		r.Peers = append(r.Peers, out)
	}
	return r
}
