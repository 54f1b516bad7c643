package mixed

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/release"
	"github.com/cairn-kv/cairn/test/testtime"
)

// An etcd does not know the announcement of a renewer.
func TestRenewersBesideEtcdAndThePreviousRelease(t *testing.T) {
	path, err := release.Build(release.Previous)
	check(t, err)
	old := process.Program{Kind: process.Cairn, Path: path}
	x := withUsers(t, cairnProgram, old, etcdProgram)
	const lease = 7
	token := x.logIn(0)
	_, err = pb.NewLeaseClient(x.conns[0]).LeaseGrant(x.as(token),
		&pb.LeaseGrantRequest{ID: lease, TTL: 3600})
	check(t, err)
	renew := func() error {
		ctx, cancel := context.WithCancel(x.as(token))
		defer cancel()
		stream, err := pb.NewLeaseClient(x.conns[0]).LeaseKeepAlive(ctx)
		if err != nil {
			return err
		}
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv has the error
		_, err = stream.Recv()
		return err
	}
	index := func() uint64 {
		s, err := pb.NewMaintenanceClient(x.conns[0]).Status(x.as(token), &pb.StatusRequest{})
		check(t, err)
		return s.RaftAppliedIndex
	}
	announced := index() + 2 // beside an etcd, the renewal is in the log, too
	check(t, renew())
	dir := datadir.Dir{Path: x.members[0].DataDir()}
	var saved []wire.Renewer
	testtime.Until(t, "the file and the announcement", func() bool {
		saved, err = dir.Renewers()
		return err == nil && len(saved) == 1 && index() >= announced
	})

	// The others have applied the announcement, and take no part of it for a token.
	for i := 1; i < len(x.members); i++ {
		x.accepts(i, i)
		x.refuses(wire.FormatRenewers(saved), i)
	}

	restartAs := func(p process.Program) {
		check(t, x.members[0].Stop())
		x.members[0].Program = p
		check(t, x.members[0].Start(x.ctx()))
		x.reconnect(0)
	}
	restartAs(old)
	require.FileExists(t, filepath.Join(dir.Path, "member", "renewers"))
	x.accepts(0, 0)
	restartAs(cairnProgram)
	check(t, renew())
	require.ErrorIs(t, x.readAs(token, 0), rpctypes.ErrGRPCInvalidAuthToken)
}
