package v3

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Downgrade checks, starts or cancels a downgrade of the cluster by one minor version. After it,
// members of that version can replace the present ones (v3-grpc.md section 16.9). The leader
// changes the version. One more action finishes an upgrade.
func (s *maintenanceServer) Downgrade(
	ctx context.Context,
	q *pb.DowngradeRequest,
) (*pb.DowngradeResponse, error) {
	var err error
	switch q.Action {
	case pb.DowngradeRequest_VALIDATE, pb.DowngradeRequest_ENABLE:
		var target string
		target, err = s.downgradeTarget(ctx, q.Version)
		if err == nil && q.Action == pb.DowngradeRequest_ENABLE {
			err = s.setDowngrade(ctx, &membershippb.DowngradeInfoSetRequest{Enabled: true,
				Ver: target})
		}
	case pb.DowngradeRequest_CANCEL:
		err = s.Read(ctx)
		if down := s.View().Downgrade; err == nil && down.Enabled {
			major, minor, _, _ := wire.ParseVersion(down.TargetVersion)
			err = s.riseTo(ctx, fmt.Sprintf("%d.%d.0", major, minor+1))
		}
	case wire.FinishUpgrade:
		if err = s.Read(ctx); err == nil && s.View().Downgrade.Enabled {
			err = wire.ErrDowngradeInProcess
		} else if err == nil {
			err = s.riseTo(ctx, wire.MinorVersion(s.cfg.Version))
		}
		if err == nil {
			err = s.FinishUpgrade(ctx)
		}
	default:
		err = wire.ErrUnknownMethod
	}
	if err != nil {
		return nil, err
	}
	major, minor, _, _ := wire.ParseVersion(s.View().Cluster.Version())
	return &pb.DowngradeResponse{
		Header:  s.message(0),
		Version: fmt.Sprintf("%d.%d", major, minor),
	}, nil
}

// downgradeTarget returns the version to downgrade to, or an error if the cluster cannot be
// downgraded to it.
func (s *maintenanceServer) downgradeTarget(ctx context.Context, v string) (string, error) {
	target := wire.MinorVersion(v)
	if target == "" {
		target = wire.MinorVersion(v + ".0")
	}
	if target == "" {
		return "", wire.ErrWrongDowngradeVersionFormat
	}
	if s.View().Cluster.Version() == "" {
		return "", wire.ErrClusterVersionUnavailable
	}
	if err := s.Read(ctx); err != nil {
		return "", err
	}
	view := s.View()
	major, minor, _, _ := wire.ParseVersion(view.Cluster.Version())
	switch {
	case target != fmt.Sprintf("%d.%d.0", major, minor-1),
		wire.CompareVersions(target, wire.OldestMember) < 0: // such members cannot join
		return "", wire.ErrInvalidDowngradeTargetVersion
	case view.Downgrade.Enabled:
		return "", wire.ErrDowngradeInProcess
	}
	return target, nil
}

// riseTo ends a downgrade, and asks the leader to raise the version of the cluster once, as far as
// all members support it.
func (s *maintenanceServer) riseTo(ctx context.Context, version string) error {
	return s.setDowngrade(ctx, &membershippb.DowngradeInfoSetRequest{Ver: version})
}

func (s *maintenanceServer) setDowngrade(
	ctx context.Context,
	q *membershippb.DowngradeInfoSetRequest,
) error {
	_, err := s.propose(ctx, wire.KindDowngradeInfoSet, q, 0)
	return err
}
