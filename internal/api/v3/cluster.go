package v3

import (
	"cmp"
	"context"
	"net"
	"net/url"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/advertise"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// AutoPromoteKey is a metadata key for MemberAdd. With the value true, the leader promotes the
// new learner when it has caught up. Etcd's messages have no field for this.
const AutoPromoteKey = "cairn-auto-promote"

// forGoodKey is a metadata key for MemberRemove. The value true stands for cluster.ForGood.
const forGoodKey = "cairn-for-good"

// Membership changes the members of the cluster.
type Membership interface {
	AddMember(ctx context.Context, peerURLs []string, as cluster.Kind) (cluster.Member, error)
	RemoveMember(ctx context.Context, id cluster.ID) error
	RemoveForGood(ctx context.Context, id cluster.ID) error
	UpdateMember(ctx context.Context, id cluster.ID, peerURLs []string) error
	PromoteMember(ctx context.Context, id cluster.ID) error
}

type clusterServer struct {
	pb.UnimplementedClusterServer
	*service
	Membership
}

// clusterHeader returns a header without a revision.
func (s *clusterServer) clusterHeader() *pb.ResponseHeader {
	return &pb.ResponseHeader{
		ClusterId: uint64(s.ClusterID()),
		MemberId:  uint64(s.MemberID()),
		RaftTerm:  s.View().Term,
	}
}

func (s *clusterServer) members(ctx context.Context) (out []*pb.Member) {
	caller := advertise.Caller{Called: calledHost(ctx)}
	caller.From, _ = access.Source(ctx)
	for _, m := range s.View().Cluster.Members() {
		m.ClientURLs = s.cfg.Advertised.For(caller, m)
		out = append(out, memberMessage(m))
	}
	return out
}

// calledHost returns the address at which the caller reaches this member, or "".
func calledHost(ctx context.Context) string {
	first := func(name string) string { return cmp.Or(rpc.Metadata(ctx, name)...) }
	if _, gateway := access.Source(ctx); gateway {
		return first("x-forwarded-host") // the gateway puts the header Host there
	}
	p, ok := peer.FromContext(ctx)
	if !ok {
		return ""
	}
	return advertise.CalledByGRPC(first(":authority"), p.LocalAddr)
}

func memberMessage(m cluster.Member) *pb.Member {
	return &pb.Member{
		ID:         uint64(m.ID),
		Name:       m.Name,
		PeerURLs:   m.PeerURLs,
		ClientURLs: m.ClientURLs,
		IsLearner:  m.IsLearner,
	}
}

func (s *clusterServer) MemberList(
	ctx context.Context,
	q *pb.MemberListRequest,
) (*pb.MemberListResponse, error) {
	if q.Linearizable {
		if err := s.Read(ctx); err != nil {
			return nil, err
		}
	}
	return &pb.MemberListResponse{Header: s.clusterHeader(), Members: s.members(ctx)}, nil
}

func (s *clusterServer) MemberAdd(
	ctx context.Context,
	q *pb.MemberAddRequest,
) (*pb.MemberAddResponse, error) {
	as := cluster.Voter
	if q.IsLearner {
		as = cluster.Learner
		if v := metadata.ValueFromIncomingContext(ctx, AutoPromoteKey); len(v) > 0 &&
			v[0] == "true" {
			as = cluster.Candidate
		}
	}
	m, err := s.AddMember(ctx, q.PeerURLs, as)
	if err != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{
		Header:  s.clusterHeader(),
		Member:  memberMessage(m),
		Members: s.members(ctx),
	}, nil
}

func (s *clusterServer) MemberRemove(
	ctx context.Context,
	q *pb.MemberRemoveRequest,
) (*pb.MemberRemoveResponse, error) {
	remove := s.RemoveMember
	if v := metadata.ValueFromIncomingContext(ctx, forGoodKey); len(v) > 0 && v[0] == "true" {
		remove = s.RemoveForGood
	}
	if err := remove(ctx, cluster.ID(q.ID)); err != nil {
		return nil, err
	}
	return &pb.MemberRemoveResponse{Header: s.clusterHeader(), Members: s.members(ctx)}, nil
}

// MemberUpdate also rejects URLs that etcd accepts and that its members then cannot use.
func (s *clusterServer) MemberUpdate(
	ctx context.Context,
	q *pb.MemberUpdateRequest,
) (*pb.MemberUpdateResponse, error) {
	if err := s.UpdateMember(ctx, cluster.ID(q.ID), q.PeerURLs); err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: s.clusterHeader(), Members: s.members(ctx)}, nil
}

func (s *clusterServer) MemberPromote(
	ctx context.Context,
	q *pb.MemberPromoteRequest,
) (*pb.MemberPromoteResponse, error) {
	if err := s.PromoteMember(ctx, cluster.ID(q.ID)); err != nil {
		return nil, err
	}
	return &pb.MemberPromoteResponse{Header: s.clusterHeader(), Members: s.members(ctx)}, nil
}

// validPeerURLs reports whether other members could connect to all of the URLs.
func validPeerURLs(urls []string) bool {
	for _, s := range urls {
		u, err := url.Parse(s)
		if err != nil {
			return false
		}
		switch u.Scheme {
		case "http", "https":
			if _, port, err := net.SplitHostPort(u.Host); err != nil || port == "" || u.Path != "" {
				return false
			}
		case "unix", "unixs":
			if u.Host+u.Path == "" {
				return false
			}
		default:
			return false
		}
	}
	return len(urls) > 0
}
