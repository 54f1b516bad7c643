package machine

import (
	"encoding/base64"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Login reports that a user was given a token. All members see it at the same entry of the log.
type Login struct {
	User  string
	Token string
}

// Logout reports that tokens have become invalid: those that SignOut names, or else those of User.
// Without both, it means all tokens.
type Logout struct {
	User    string
	SignOut string // package token reads it
}

// signOutPrefix begins the text of a sign-out, and has its version.
const signOutPrefix = "cairn/sign-out/1/"

// SignOut returns the body of a KindAuthenticate command that ends tokens. It is a login without
// a user, which changes no state: etcd and earlier releases refuse it, and keep the same data.
func SignOut(text string) *pb.InternalAuthenticateRequest {
	return &pb.InternalAuthenticateRequest{SimpleToken: signOutPrefix + text}
}

// signedOut returns the argument of SignOut, or "" if a login is no sign-out.
func signedOut(q *pb.InternalAuthenticateRequest) string {
	if text, ok := strings.CutPrefix(q.SimpleToken, signOutPrefix); ok && q.Name == "" {
		return text
	}
	return ""
}

// Renewers reports which tokens renew leases. wire.ParseRenewers reads the text.
type Renewers struct{ Text string }

// Sessions is a list of changes to tokens, in order. Each element is a Login, a Logout or Renewers.
type Sessions []any

// identity returns the user who sent the command.
func identity(c *wire.Command) auth.Identity {
	return auth.Identity{User: c.User, Revision: c.AuthRevision}
}

// PutNeeds adds the permissions that a put needs to out. A put with a lease needs permission for
// all keys of the lease, because the lease can delete them together.
func PutNeeds(out []auth.Need, p *wire.PutRequest, leases lease.View) []auth.Need {
	key := wire.One(wire.BytesString(p.Key))
	out = append(out, auth.Write(key))
	if p.PrevKV {
		out = append(out, auth.Read(key))
	}
	if p.Lease != 0 {
		out = append(out, leaseNeed(leases, p.Lease, true))
	}
	return out
}

// DeleteNeeds adds the permissions that a delete needs to out.
func DeleteNeeds(out []auth.Need, d *wire.DeleteRequest) []auth.Need {
	r := wire.ParseRange(d.Key, d.End)
	out = append(out, auth.Write(r))
	if d.PrevKV {
		out = append(out, auth.Read(r))
	}
	return out
}

// TxnNeeds adds the permissions that a txn needs to out. Both branches count, whichever one runs.
func TxnNeeds(out []auth.Need, t *wire.TxnRequest, leases lease.View) []auth.Need {
	for i := range t.Compare {
		out = append(out, auth.Read(wire.ParseRange(t.Compare[i].Key, t.Compare[i].End)))
	}
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		for _, op := range branch {
			switch {
			case op.Range != nil:
				out = append(out, auth.Read(wire.ParseRange(op.Range.Key, op.Range.End)))
			case op.Put != nil:
				out = PutNeeds(out, op.Put, leases)
			case op.Delete != nil:
				out = DeleteNeeds(out, op.Delete)
			case op.Txn != nil:
				out = TxnNeeds(out, op.Txn, leases)
			}
		}
	}
	return out
}

// LeaseNeeds adds the permission to read or write each key of a lease to out.
func LeaseNeeds(out []auth.Need, leases lease.View, id int64, write bool) []auth.Need {
	if _, ok := leases.FirstKey(id, ""); !ok {
		return out // a lease without keys needs nothing
	}
	return append(out, leaseNeed(leases, id, write))
}

func leaseNeed(leases lease.View, id int64, write bool) auth.Need {
	first := func(from string) (string, bool) { return leases.FirstKey(id, from) }
	return auth.Need{Keys: first, Write: write}
}

// needsAdmin reports whether only users with the role root may send the command.
func needsAdmin(k wire.Kind) bool {
	switch k {
	case wire.KindAuthEnable, wire.KindAuthDisable, wire.KindAuthUserAdd, wire.KindAuthUserDelete,
		wire.KindAuthUserChangePassword, wire.KindAuthUserGrantRole,
		wire.KindAuthUserRevokeRole, wire.KindAuthRoleAdd, wire.KindAuthRoleDelete,
		wire.KindAuthRoleGrantPermission, wire.KindAuthRoleRevokePermission:
		return true
	}
	return false
}

// request decodes the command's body.
func request[M any, P interface {
	*M
	proto.Message
}](c *wire.Command) (P, error) {
	q := P(new(M))
	return q, unmarshal(c, q)
}

// authCommand executes the commands that change users, roles and permissions. It returns false for
// other commands.
func (m *Machine) authCommand(c *wire.Command, r *Result, eff *Effects) bool {
	logout := func(name string) {
		if r.Err == nil {
			eff.Sessions = append(eff.Sessions, Logout{User: name})
		}
	}
	switch c.Kind {
	case wire.KindAuthEnable:
		r.Err = m.auth.Enable(m.batch)
	case wire.KindAuthDisable:
		if m.auth.Disable(m.batch) {
			logout("")
		}
	case wire.KindAuthenticate:
		q, err := request[pb.InternalAuthenticateRequest](c)
		switch {
		case err != nil:
			r.Err = err
		case announcesRenewers(q):
			eff.Sessions = append(eff.Sessions, Renewers{q.SimpleToken})
		case signedOut(q) != "":
			eff.Sessions = append(eff.Sessions, Logout{SignOut: signedOut(q)})
		default:
			r.Token, r.Err = m.login(q)
		}
		if r.Err == nil && r.Token != "" {
			eff.Sessions = append(eff.Sessions, Login{q.Name, r.Token})
		}
	case wire.KindAuthUserAdd:
		q, err := request[pb.AuthUserAddRequest](c)
		if r.Err = err; err == nil {
			var hash []byte
			if hash, r.Err = m.hashOf(q.Name, q.Password, q.HashedPassword); r.Err == nil {
				r.Err = m.auth.AddUser(m.batch, auth.User{Name: q.Name, Hash: hash,
					NoPassword: q.GetOptions().GetNoPassword()})
			}
		}
	case wire.KindAuthUserDelete:
		q, err := request[pb.AuthUserDeleteRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.DeleteUser(m.batch, q.Name)
		}
		logout(q.Name)
	case wire.KindAuthUserChangePassword:
		q, err := request[pb.AuthUserChangePasswordRequest](c)
		if r.Err = err; err == nil {
			var hash []byte
			if hash, r.Err = m.hashOf(q.Name, q.Password, q.HashedPassword); r.Err == nil {
				r.Err = m.auth.ChangePassword(m.batch, q.Name, hash)
			}
		}
		logout(q.Name)
	case wire.KindAuthUserGrantRole:
		q, err := request[pb.AuthUserGrantRoleRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.GrantRole(m.batch, q.User, q.Role)
		}
	case wire.KindAuthUserRevokeRole:
		q, err := request[pb.AuthUserRevokeRoleRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.RevokeRole(m.batch, q.Name, q.Role)
		}
	case wire.KindAuthRoleAdd:
		q, err := request[pb.AuthRoleAddRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.AddRole(m.batch, q.Name)
		}
	case wire.KindAuthRoleDelete:
		q, err := request[pb.AuthRoleDeleteRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.DeleteRole(m.batch, q.Role)
		}
	case wire.KindAuthRoleGrantPermission:
		q, err := request[pb.AuthRoleGrantPermissionRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.Grant(m.batch, q.Name, auth.PermissionOf(q.Perm))
		}
	case wire.KindAuthRoleRevokePermission:
		q, err := request[pb.AuthRoleRevokePermissionRequest](c)
		if r.Err = err; err == nil {
			r.Err = m.auth.Ungrant(m.batch, q.Role, q.Key, q.RangeEnd)
		}
	case wire.KindAuthStatus, wire.KindAuthUserGet, wire.KindAuthUserList, wire.KindAuthRoleGet,
		wire.KindAuthRoleList:
	// etcd members write these reads to the log, and answer them themselves
	default:
		return false
	}
	r.AuthRevision = m.auth.View().Revision
	return true
}

// hashOf returns the hash of a new password. Commands contain the hash, except those of etcd 3.4:
// they contain the password itself, and every member must compute the same hash from it.
func (m *Machine) hashOf(user, plain, hashed string) ([]byte, error) {
	if hashed == "" && plain != "" {
		return bcryptOf(plain, m.salt(user)), nil
	}
	b, err := base64.StdEncoding.DecodeString(hashed)
	if err != nil {
		return nil, wire.ErrInvalidAuthMgmt
	}
	return b, nil
}

// announcesRenewers reports whether a login tells which tokens renew leases. It changes no state,
// so members that refuse it as the login of an unknown user keep the same data.
func announcesRenewers(q *pb.InternalAuthenticateRequest) bool {
	return q.Name == "" && strings.HasPrefix(q.SimpleToken, wire.RenewersPrefix)
}

// login returns the new token of a user, or "" if the members do not keep tokens. The member that
// took the request has already checked the password.
func (m *Machine) login(q *pb.InternalAuthenticateRequest) (token string, err error) {
	v := m.auth.View()
	if !v.Enabled {
		return "", wire.ErrAuthNotEnabled
	}
	if _, ok := v.User(q.Name); !ok {
		return "", wire.ErrAuthFailed
	}
	if q.SimpleToken == "" {
		return "", nil
	}
	return q.SimpleToken + "." + strconv.FormatUint(m.at, 10), nil
}
