package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	v2 "github.com/cairn-kv/cairn/internal/api/v2"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/peer/signature"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

// minClusterVersion is the lowest version of a member in a cluster with this one. An etcd 3.4
// crashes when it reads the log entries in which members publish their names, and again at every
// start.
const minClusterVersion = wire.OldestMember

// connect makes the transport between the host and other members. host.Start calls it.
func (s *Server) connect(h *host.Host) host.Transport {
	s.signer.SignAs(h.MemberID())
	s.keyring = s.openKeyring(h)
	s.peers = peer.New(peer.Config{
		ID:                h.MemberID(),
		ClusterID:         h.ClusterID(),
		PeerURLs:          serverurl.Strings(s.cfg.InitialAdvertisePeerURLs),
		Version:           Version,
		MinClusterVersion: minClusterVersion,
		Raft:              h,
		Inbox:             host.NewInbox(h),
		Member:            peerService{h, s},
		Callee:            host.CalleeOf(h),
		ChecksRemoval:     true,
		Holds:             func() history.Position { return h.View().Position() },
		Memory:            &s.pools.Peers,
		TLS:               s.tls.peers.Client,
		Keys:              s.keys,
		Keyring:           s.keyring,
		HasCredentials:    (&peerProof{cfg: &s.cfg, tls: s.tls}).hasCredentials,
		DialTimeout:       time.Second + s.cfg.ElectionTimeout,
		ReadTimeout:       s.cfg.RaftReadTimeout,
		WriteTimeout:      s.cfg.RaftWriteTimeout,
		LocalAddr:         s.cfg.LocalAddr(),
		Dial:              s.cfg.Env().Dial,
		Logger:            s.log,
		Metrics:           peer.NewMetrics(s.registry),
	})
	s.others.SpeakFor(s.peers)
	s.tokenPeers.Store(s.peers)
	return s.peers
}

// findFirstPeers helps a joiner whose first start has ended before it got an entry. Only then are
// the URLs in its options surely those of members: later, they may have passed to strangers.
func findFirstPeers(s *Server, data *memberData) {
	if data.recovered.HardState.GetCommit() == 0 && len(data.plan.Cluster.Members) == 0 {
		s.peers.FindFirstPeers(s.others, append(new(s.bootstrapOptions()).ListedURLs(),
			serverurl.Strings(s.cfg.Autopilot.Join)...))
	}
}

func (s *Server) newPeerClient() *peer.Client {
	c := peer.NewClient(s.tls.peers.Client, s.keys, bootstrap.AskWithin)
	return c.Via(s.cfg.Env().Dial).From(s.cfg.LocalAddr()).SignedBy(s.signer)
}

// peerService answers the requests of other members.
type peerService struct {
	host   *host.Host
	server *Server
}

// Members implements peer.Member, as all methods below.
func (p peerService) Members() []cluster.Member { return p.host.View().Cluster.Members() }

func (p peerService) Version() (server, cluster string) {
	return Version, p.host.View().Cluster.Version()
}

func (p peerService) Promote(ctx context.Context, id cluster.ID) ([]cluster.Member, error) {
	if err := p.host.PromoteForPeer(ctx, id); err != nil {
		return nil, err
	}
	return p.Members(), nil
}

func (p peerService) Renew(
	ctx context.Context, via wire.Forwarder, ids []int64,
) (ttlSeconds []int64, err error) {
	return p.host.RenewForPeer(ctx, via, ids)
}

// TimeToLive does not check permissions, because the member that the client is connected to has
// checked them.
func (p peerService) TimeToLive(
	ctx context.Context, id int64, keys bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	if !p.host.IsLeader() {
		return nil, wire.ErrNotLeader
	}
	r, _, err := v3.LeaseTimeToLive(ctx, p.host, &pb.LeaseTimeToLiveRequest{ID: id, Keys: keys})
	return r, err
}

// errGuest takes the place of a hash. If that differed, an etcd would stop all writes, or refuse to
// start. It leaves a member that gives no hash out of its checks.
var errGuest = errors.New("cairn: a cairn beside an etcd takes no part in checks of hashes")

// isGuest also covers a new member that has not read yet whether it is a learner.
func (p peerService) isGuest() bool {
	_, listed := p.host.View().Cluster.Member(p.host.MemberID())
	return !listed || p.host.Guest()
}

func (p peerService) HashKV(
	ctx context.Context, rev int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	if p.isGuest() || compacted == nil && p.host.SparesEtcd() { // a cairn names the compaction
		return nil, errGuest
	}
	h, err := p.host.HashAfter(ctx, rev, compacted)
	if err != nil {
		return nil, err
	}
	return &pb.HashKVResponse{
		Header:          &pb.ResponseHeader{Revision: p.host.KV().Rev()},
		Hash:            h.Hash,
		CompactRevision: h.CompactRev,
		HashRevision:    h.Rev,
	}, nil
}

func (p peerService) digest(since, index uint64) (digest.Report, error) {
	if p.isGuest() {
		return digest.Report{}, errGuest
	}
	return p.host.View().DigestReport(since, index)
}

// DowngradeEnabled reports whether the cluster still has to reach the version of a downgrade. An
// etcd asks this before it joins. It wants to join a cluster of the next version if the answer is
// yes, and one of its own version otherwise.
func (p peerService) DowngradeEnabled(ctx context.Context) (bool, error) {
	if err := p.host.Read(ctx); err != nil {
		return false, err
	}
	v := p.host.View()
	to := v.Downgrade.TargetVersion
	return v.Downgrade.Enabled && wire.CompareVersions(v.Cluster.Version(), to) > 0, nil
}

// appends returns the statistics of the transport for the v2 API.
func (s *Server) appends() v2.Appends {
	a := s.peers.Appends()
	out := v2.Appends{
		Sent:      v2.Traffic(a.Sent),
		Received:  v2.Traffic(a.Received),
		Followers: map[cluster.ID]v2.Follower{},
	}
	for id, f := range a.Followers {
		out.Followers[id] = v2.Follower{
			Latency: v2.Latency{
				Current:   f.Current,
				Average:   f.Average,
				Deviation: f.Deviation,
				Minimum:   f.Minimum,
				Maximum:   f.Maximum,
			},
			Counts: v2.Outcome{Fail: f.Fail, Success: f.Success},
		}
	}
	return out
}

// peerHandler returns the pages of the peer port.
func (s *Server) peerHandler() http.Handler {
	mux, proof := http.NewServeMux(), newPeerProof(s)
	mux.Handle("GET "+signature.Path, proof.signatures)
	mux.Handle("/", peer.WithGate(s.peers.Handler(), s.life.WaitsAt))
	mux.Handle("GET "+admin.ImagePath, admin.Image{Source: s.host})
	mux.Handle("GET "+peer.DigestPath, peer.DigestHandler(s.host.ClusterID(),
		peerService{s.host, s}.digest))
	mux.Handle("GET "+peer.PathWitness, peer.WitnessHandler(s.host.Witness))
	mux.Handle(peer.PathJoin, s.life.JoinPage(proof.mayJoin))
	mux.Handle(peer.PathRecover, s.life.RecoverPage())
	mux.HandleFunc(inspect.PeerPath, s.inspect.ServePeer)
	pages := s.rpc.Access().ForProvenMembers(mux, proof.check)
	return access.PeerPages(s.audit, s.keys.Guard(pages, access.PeerPageForAnyone))
}
