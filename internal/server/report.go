package server

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// report makes the report of this member, for "cairn doctor" and for the other members.
func (s *Server) report() *admin.Report { return &admin.Report{Member: s.host, Own: s.ownReport} }

// newInspect makes the Inspect service.
func (s *Server) newInspect() *inspect.Server {
	charted := s.latencies
	charted.Failed = s.calls.Failed
	v2 := access.NewHTTP(s.host.View, access.HTTPConfig{Users: s.users, V2: s.cfg.EnableV2})
	return inspect.New(inspect.Config{
		Member:  s.host,
		Access:  s.rpc.Access(),
		Allow:   s.rpc.Allow,
		Report:  s.report().Make,
		Others:  s.others.Open,
		Left:    s.host.Left,
		Owners:  s.rpc.Owners(),
		Audit:   s.audit,
		Past:    s.past,
		Samples: s.samples,
		Name:    s.cfg.ClusterName,
		Color:   s.cfg.ClusterColor,
		CanEdit: s.cfg.Console != console.ReadOnly,

		ShowsV2Key:   v2.ShowsV2Key,
		Latencies:    charted,
		Certificates: &s.clientCerts,
		Verdict:      s.host.Verdict,
		Memory:       memory.Limit(s.cfg.Memory()),
		Size:         func() int64 { return s.host.Size().Total },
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

func (t tlsSources) certificates() []survey.Certificate {
	return append(certificatesOf("--", t.clients), certificatesOf("--peer-", t.peers)...)
}

// certificatesOf returns the end of each file of a port. prefix begins the names of its flags.
func certificatesOf(prefix string, files *tlsfiles.Source) (out []survey.Certificate) {
	if files == nil {
		return nil
	}
	byEnd := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	add := func(flag string, c *x509.Certificate) {
		out = append(out, survey.CertificateOf(prefix+flag, c))
	}
	all := files.Certificates()
	if len(all.Own) > 0 {
		add("cert-file", slices.MinFunc(all.Own, byEnd))
	}
	if len(all.Client) > 0 {
		add("client-cert-file", slices.MinFunc(all.Client, byEnd))
	}
	// A file may still have CAs that nobody needs. The member's own issuer counts, else the newest.
	needed := slices.DeleteFunc(slices.Clone(all.CAs), func(ca *x509.Certificate) bool {
		return !slices.ContainsFunc(all.Own, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawIssuer, ca.RawSubject)
		})
	})
	if len(needed) == 0 {
		needed = all.CAs
	}
	if len(needed) > 0 {
		add("trusted-ca-file", slices.MaxFunc(needed, byEnd))
	}
	return out
}

// keyOverhead is a generous estimate of the bytes that the database adds to a key and its value.
const keyOverhead = 100

func (s *Server) historyReport() *survey.History {
	v := s.host.View()
	if v.Tree.Len() > 0 {
		return nil // the size of v2 keys is not known, and they are no history
	}
	keep, _ := s.cfg.Retention() // the start has checked it
	return &survey.History{
		Revision:  v.KV.Rev(),
		Compacted: max(0, v.KV.CompactRev()),
		Live:      s.host.Stored(v.KV.Bytes(wire.Range{}) + keyOverhead*int64(v.KV.Keys())),
		Automatic: keep.Period > 0 || keep.Revisions > 0,
	}
}

func (s *Server) indexReport() survey.Index {
	kv, index := s.host.KV(), s.host.Index()
	keys := int64(kv.Keys())
	return survey.Index{Bytes: index.Bytes, Planned: s.host.PlannedIndex(), Limit: index.Limit,
		Keys: keys, OldVersions: kv.Memory().Versions - keys}
}

// etcdSize estimates the size of the database in etcd's file. It is 0 if that is not known.
func (s *Server) etcdSize() int64 {
	const revisionKey = 17 // bytes
	v := s.host.View()
	// Leases and v2 keys are pairs of the file, too, and their bytes are in use.
	pairs := v.KV.Memory().Versions + int64(v.Leases.Len()+v.Tree.Len())
	return snapshot.EstimateSize(pairs, s.host.Uncompressed()+pairs*revisionKey)
}

// ownReport returns the part of the report for "cairn doctor" that does not come from the host.
func (s *Server) ownReport() survey.Report {
	n, p99, longest := s.syncs.Last()
	r := survey.Report{
		Name:     s.cfg.Name,
		Server:   survey.Cairn,
		Version:  Version,
		Release:  buildinfo.Read().Short(),
		Protocol: int(wire.CurrentLevel),
		Quota:    max(0, s.cfg.QuotaBackendBytes),
		Sync:     survey.Sync{Count: n, P99: p99.Seconds(), Longest: longest.Seconds()},
		Uptime:   time.Since(s.started).Seconds(),
		Watchers: int64(s.host.Hub().Stats().Watchers),
		CertEnds: s.certificateEnds(),
	}
	r.PeerPort, r.PeerRisks = s.peerPortReport(s.keyring.Unsigned(), s.rpc.Access().HasUsers())
	r.Sync.Waiting = s.host.LogWaiting().Seconds()
	r.Heartbeat = s.cfg.HeartbeatInterval.Seconds()
	r.Certificates = s.tls.certificates()
	// Before its first leader, a learner may not know yet what the voters run.
	r.Guest, r.Damaged = s.host.Guest() && !s.host.LeaderSince().IsZero(), s.host.Damaged()
	r.DatabaseFull, r.LogDamaged = s.host.DatabaseFull(), s.host.LogDamaged()
	for _, id := range s.host.Incomparable() {
		r.Incomparable = append(r.Incomparable, id.String())
	}
	r.History, r.Index, r.EtcdSize = s.historyReport(), s.indexReport(), s.etcdSize()
	s.life.Describe(&r)
	r.Waiting = waitingReport(s.queues())
	view := s.host.View()
	r.Holds, r.ClusterProtocol = view.Position().String(), int(view.Level())
	r.Position = new(view.Position().WithoutMarks())
	r.RefusedFiles, r.LastBackup = s.refusedFiles(), s.calls.LastBackup()
	if s.past != nil {
		r.Undo.Revision, r.Undo.Time = s.past.Reach(view)
	}
	r.FailedLogins = s.users.Refusals.FailedLogins()
	r.RefusedTokens = s.users.Refusals.RefusedTokens()
	r.DefaultURLs, r.MisledHost = s.advertised.IsDefault, s.advertised.Misled()
	if view.Auth.Enabled {
		r.TokenKey = token.KeyID(s.tokens)
	}
	r.NeedsInit = !view.Auth.Enabled && s.tls.clients != nil &&
		slices.ContainsFunc(s.tls.clients.Certificates().CAs, func(c *x509.Certificate) bool {
			return tlsfiles.IssuedBy(c, tlsfiles.ClientCA)
		})
	for _, use := range inspect.PrefixUses(view) {
		_, percent := use.Fullest()
		r.FullestPrefix = max(r.FullestPrefix, percent)
	}
	for _, id := range s.host.Awaited() {
		r.Awaited = append(r.Awaited, id.String())
	}
	if s.clients != nil {
		r.Clients = int64(s.clients.Connections())
	}
	for _, p := range s.peers.Peers() {
		if p.Temporary {
			continue
		}
		out := survey.Peer{
			ID:        p.ID.String(),
			Active:    p.Active,
			Since:     p.ActiveSince,
			RoundTrip: p.UsualRoundTrip.Seconds(),
			ClockLag:  p.ClockDifference.Seconds(),
		}
		if other := s.host.OtherHistory(p.ID); other != nil {
			out.OtherHistory = other.String()
		}
		if p.LastError != nil && !p.Active {
			out.LastError, out.Fault = p.LastError.Error(), peer.FaultOf(p.LastError)
		}
		r.Peers = append(r.Peers, out)
	}
	return r
}
