package v3

import (
	"context"
	"encoding/base64"
	"errors"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// authServer manages users, roles and permissions.
type authServer struct {
	pb.UnimplementedAuthServer
	*service
}

// change puts a change of users or roles into the log. The interceptor has checked that the
// caller is an administrator, and it drops the response of a call that returns an error.
func (s *authServer) change(ctx context.Context, kind wire.Kind, q proto.Message) (
	*pb.ResponseHeader, error) {
	res, err := s.propose(ctx, kind, q, 0)
	if err != nil {
		return nil, err
	}
	return s.message(res.Rev), nil
}

func (s *authServer) AuthEnable(
	ctx context.Context,
	q *pb.AuthEnableRequest,
) (*pb.AuthEnableResponse, error) {
	h, err := s.change(ctx, wire.KindAuthEnable, q)
	return &pb.AuthEnableResponse{Header: h}, err
}

func (s *authServer) AuthDisable(
	ctx context.Context,
	q *pb.AuthDisableRequest,
) (*pb.AuthDisableResponse, error) {
	h, err := s.change(ctx, wire.KindAuthDisable, q)
	return &pb.AuthDisableResponse{Header: h}, err
}

// AuthStatus answers everyone, except callers with an invalid token. An outdated token is enough:
// the issuers of tokens learn the new revision here.
func (s *authServer) AuthStatus(
	ctx context.Context,
	_ *pb.AuthStatusRequest,
) (*pb.AuthStatusResponse, error) {
	if err := s.Read(ctx); err != nil {
		return nil, err
	}
	_, err := s.access.Identify(ctx)
	if err != nil && !errors.Is(err, wire.ErrAuthOldRevision) {
		return nil, err
	}
	v := s.View().Auth
	return &pb.AuthStatusResponse{
		Header:       s.message(0),
		Enabled:      v.Enabled,
		AuthRevision: v.Revision,
	}, nil
}

// Authenticate checks a password and returns a token. The password does not get into the log. If
// the users change between the check and the login, it checks the password again.
func (s *authServer) Authenticate(
	ctx context.Context,
	q *pb.AuthenticateRequest,
) (*pb.AuthenticateResponse, error) {
	access.NoteToken(ctx)
	r, err := s.login(ctx, q.Name, func(v *auth.View) error { return s.checkPassword(ctx, v, q) })
	if !errors.Is(err, wire.ErrAuthNotEnabled) {
		return r, err
	}
	token, err := s.access.LogInV2(ctx, q.Name, q.Password)
	return &pb.AuthenticateResponse{Header: s.message(0), Token: token}, err
}

// Login returns a token for a user whose certificate the caller has checked.
func (s *Server) Login(ctx context.Context, user string) (token string, err error) {
	r, err := s.interceptor.login(ctx, user, func(*auth.View) error { return nil })
	return r.GetToken(), err
}

// login makes a token for a user, if the user exists and check returns no error.
func (s *service) login(
	ctx context.Context,
	user string,
	check func(*auth.View) error,
) (*pb.AuthenticateResponse, error) {
	if err := s.Read(ctx); err != nil {
		return nil, err
	}
	for {
		v := s.View().Auth
		if !v.Enabled {
			return nil, wire.ErrAuthNotEnabled
		}
		if err := check(v); err != nil {
			return nil, err
		}
		prefix, err := s.cfg.Users.Tokens.Prefix()
		if err != nil {
			return nil, err
		}
		body, err := proto.Marshal(&pb.InternalAuthenticateRequest{Name: user, SimpleToken: prefix})
		if err != nil {
			return nil, err
		}
		res, err := s.await(s.Submit(ctx, machine.Request{Kind: wire.KindAuthenticate, Body: body,
			From: sender(ctx, user)}))
		switch {
		case err != nil:
			return nil, err
		case res.AuthRevision != v.Revision:
			continue
		case res.Token == "":
			if res.Token, err = s.cfg.Users.Issue(ctx, user, res.AuthRevision); err != nil {
				return nil, err
			}
		default:
			res.Token = s.cfg.Users.Tokens.ForClient(res.Token)
		}
		return &pb.AuthenticateResponse{Header: s.message(res.Rev), Token: res.Token}, nil
	}
}

func (s *authServer) checkPassword(ctx context.Context, v *auth.View,
	q *pb.AuthenticateRequest) error {
	err := s.cfg.Users.CheckPassword(ctx, v, q.Name, q.Password)
	if err == wire.OverloadLogins && access.ClientOf(ctx).IsGo {
		return wire.ErrNoConnection // any other error would end the watches of a Go client
	}
	return err
}

// hash returns the form of a password that is stored in the log.
func (s *authServer) hash(ctx context.Context, text string) (string, error) {
	h, err := s.cfg.Users.Passwords.Hash(ctx, text)
	return base64.StdEncoding.EncodeToString([]byte(h)), err
}

// UserAdd hashes the password before it proposes the change, so that no password gets into the
// log.
func (s *authServer) UserAdd(
	ctx context.Context,
	q *pb.AuthUserAddRequest,
) (*pb.AuthUserAddResponse, error) {
	in := &pb.AuthUserAddRequest{
		Name:    q.Name,
		Options: q.Options,
	} // a hash that the client sends is ignored
	if in.Options == nil {
		in.Options = &authpb.UserAddOptions{}
	}
	if !in.Options.NoPassword {
		var err error
		if in.HashedPassword, err = s.hash(ctx, q.Password); err != nil {
			return nil, err
		}
	}
	h, err := s.change(ctx, wire.KindAuthUserAdd, in)
	return &pb.AuthUserAddResponse{Header: h}, err
}

// changedHash returns the hash that a change of a password stores. Without a password, that is the
// hash in the request, as in etcd. If both are empty, the user cannot log in with a password.
func (s *authServer) changedHash(
	ctx context.Context,
	q *pb.AuthUserChangePasswordRequest,
) (string, error) {
	if q.Password == "" {
		if _, err := base64.StdEncoding.DecodeString(q.HashedPassword); err != nil {
			return "", wire.ErrInvalidAuthMgmt
		}
		return q.HashedPassword, nil
	}
	if err := s.Read(ctx); err != nil {
		return "", err
	}
	old := ""
	if u, ok := s.View().Auth.User(q.Name); ok {
		old = string(u.Hash)
	}
	hash, err := s.cfg.Users.Passwords.Rehash(ctx, q.Password, old)
	return base64.StdEncoding.EncodeToString([]byte(hash)), err
}

func (s *authServer) UserChangePassword(
	ctx context.Context,
	q *pb.AuthUserChangePasswordRequest,
) (*pb.AuthUserChangePasswordResponse, error) {
	in := &pb.AuthUserChangePasswordRequest{Name: q.Name}
	err := s.checkMayHavePassword(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	in.HashedPassword, err = s.changedHash(ctx, q)
	if err != nil {
		return nil, err
	}
	h, err := s.change(ctx, wire.KindAuthUserChangePassword, in)
	return &pb.AuthUserChangePasswordResponse{Header: h}, err
}

func (s *authServer) UserDelete(
	ctx context.Context,
	q *pb.AuthUserDeleteRequest,
) (*pb.AuthUserDeleteResponse, error) {
	h, err := s.change(ctx, wire.KindAuthUserDelete, q)
	return &pb.AuthUserDeleteResponse{Header: h}, err
}

func (s *authServer) UserGrantRole(
	ctx context.Context,
	q *pb.AuthUserGrantRoleRequest,
) (*pb.AuthUserGrantRoleResponse, error) {
	h, err := s.change(ctx, wire.KindAuthUserGrantRole, q)
	return &pb.AuthUserGrantRoleResponse{Header: h}, err
}

func (s *authServer) UserRevokeRole(
	ctx context.Context,
	q *pb.AuthUserRevokeRoleRequest,
) (*pb.AuthUserRevokeRoleResponse, error) {
	h, err := s.change(ctx, wire.KindAuthUserRevokeRole, q)
	return &pb.AuthUserRevokeRoleResponse{Header: h}, err
}

func (s *authServer) RoleAdd(
	ctx context.Context,
	q *pb.AuthRoleAddRequest,
) (*pb.AuthRoleAddResponse, error) {
	h, err := s.change(ctx, wire.KindAuthRoleAdd, q)
	return &pb.AuthRoleAddResponse{Header: h}, err
}

func (s *authServer) RoleDelete(
	ctx context.Context,
	q *pb.AuthRoleDeleteRequest,
) (*pb.AuthRoleDeleteResponse, error) {
	h, err := s.change(ctx, wire.KindAuthRoleDelete, q)
	return &pb.AuthRoleDeleteResponse{Header: h}, err
}

func (s *authServer) RoleGrantPermission(
	ctx context.Context,
	q *pb.AuthRoleGrantPermissionRequest,
) (*pb.AuthRoleGrantPermissionResponse, error) {
	h, err := s.change(ctx, wire.KindAuthRoleGrantPermission, q)
	return &pb.AuthRoleGrantPermissionResponse{Header: h}, err
}

func (s *authServer) RoleRevokePermission(
	ctx context.Context,
	q *pb.AuthRoleRevokePermissionRequest,
) (*pb.AuthRoleRevokePermissionResponse, error) {
	h, err := s.change(ctx, wire.KindAuthRoleRevokePermission, q)
	return &pb.AuthRoleRevokePermissionResponse{Header: h}, err
}

// readUsers returns the state for a request about users or roles. Only administrators may read
// it, and callers for which isOwner returns true.
func (s *authServer) readUsers(
	ctx context.Context,
	isOwner func(*auth.View, auth.Identity) bool,
) (*machine.View, error) {
	if err := s.Read(ctx); err != nil {
		return nil, err
	}
	id, err := s.access.Identify(ctx)
	if err != nil {
		return nil, err
	}
	v := s.View()
	if isOwner(v.Auth, id) {
		return v, nil
	}
	return v, v.Auth.Admin(id)
}

func (s *authServer) header(v *machine.View) *pb.ResponseHeader {
	return s.message(v.KV.Rev())
}

// UserGet is for administrators and for the user itself.
func (s *authServer) UserGet(
	ctx context.Context,
	q *pb.AuthUserGetRequest,
) (*pb.AuthUserGetResponse, error) {
	// no user has an empty name
	v, err := s.readUsers(ctx, func(_ *auth.View, id auth.Identity) bool {
		return id.User == q.Name
	})
	if err != nil {
		return nil, err
	}
	u, ok := v.Auth.User(q.Name)
	if !ok {
		return nil, wire.ErrUserNotFound
	}
	return &pb.AuthUserGetResponse{Header: s.header(v), Roles: u.Roles}, nil
}

func nobodyElse(*auth.View, auth.Identity) bool { return false }

func (s *authServer) UserList(
	ctx context.Context,
	_ *pb.AuthUserListRequest,
) (*pb.AuthUserListResponse, error) {
	v, err := s.readUsers(ctx, nobodyElse)
	if err != nil {
		return nil, err
	}
	return &pb.AuthUserListResponse{Header: s.header(v), Users: v.Auth.Users()}, nil
}

// RoleGet is for administrators and for users with the role.
func (s *authServer) RoleGet(
	ctx context.Context,
	q *pb.AuthRoleGetRequest,
) (*pb.AuthRoleGetResponse, error) {
	v, err := s.readUsers(ctx, func(v *auth.View, id auth.Identity) bool {
		return v.Has(id, q.Role)
	})
	if err != nil {
		return nil, err
	}
	role, ok := v.Auth.Role(q.Role)
	if !ok {
		return nil, wire.ErrRoleNotFound
	}
	perms := role.Permissions
	if q.Role == auth.Root {
		perms = []auth.Permission{auth.Everything}
	}
	r := &pb.AuthRoleGetResponse{Header: s.header(v)}
	for _, p := range perms {
		r.Perm = append(r.Perm, &authpb.Permission{PermType: p.Type, Key: p.Key, RangeEnd: p.End})
	}
	return r, nil
}

func (s *authServer) RoleList(
	ctx context.Context,
	_ *pb.AuthRoleListRequest,
) (*pb.AuthRoleListResponse, error) {
	v, err := s.readUsers(ctx, nobodyElse)
	if err != nil {
		return nil, err
	}
	return &pb.AuthRoleListResponse{Header: s.header(v), Roles: v.Auth.Roles()}, nil
}
