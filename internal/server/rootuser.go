package server

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// expectUsers keeps a member with Config.RootPassword closed until authentication is on. The member
// turns it on itself, because a later step of an installation may never run.
func (s *Server) expectUsers() {
	if s.cfg.RootPassword == "" {
		return
	}
	s.rpc.ExpectUsers()
	s.readiness.Prepare = func(ctx context.Context) error {
		if s.host.View().Auth.Enabled {
			return nil
		}
		// All members do this at once. After the first one has succeeded, the others are refused.
		if err := s.enableAuth(ctx); err != nil && !s.host.View().Auth.Enabled {
			return fmt.Errorf("cannot turn authentication on with CAIRN_ROOT_PASSWORD: %w", err)
		}
		s.log.Info("authentication is on now, because CAIRN_ROOT_PASSWORD is set")
		return nil
	}
}

// enableAuth proposes the commands of "auth enable --create-root". Each may have been done before.
func (s *Server) enableAuth(ctx context.Context) error {
	hash, err := s.users.Passwords.Hash(ctx, s.cfg.RootPassword)
	if err != nil {
		return err
	}
	for _, step := range []struct {
		kind    wire.Kind
		request proto.Message
	}{
		{wire.KindAuthUserAdd, &pb.AuthUserAddRequest{
			Name:           auth.Root,
			HashedPassword: base64.StdEncoding.EncodeToString([]byte(hash)),
			Options:        &authpb.UserAddOptions{},
		}},
		{wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: auth.Root}},
		{wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{
			User: auth.Root,
			Role: auth.Root,
		}},
		{wire.KindAuthEnable, &pb.AuthEnableRequest{}},
	} {
		_, err := s.host.ProposeMessage(ctx, step.kind, step.request)
		if err != nil && !errors.Is(err, wire.ErrUserAlreadyExist) &&
			!errors.Is(err, wire.ErrRoleAlreadyExist) {
			return err
		}
	}
	return nil
}
