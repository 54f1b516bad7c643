package mixed

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/compat/process"
)

// withUsers starts a cluster with authentication, whose leader is the first member.
func withUsers(t *testing.T, programs ...process.Program) *mix {
	return enableUsers(t, begin(t, nil, cheapPasswords, programs...))
}

func cheapPasswords(process.Program) []string { return []string{"--bcrypt-cost", "4"} }

func enableUsers(t *testing.T, x *mix) *mix {
	for i := len(x.members) - 1; i >= 0; i-- { // afterwards, all have heard of each other
		x.lead(i)
	}
	users := pb.NewAuthClient(x.conns[0])
	_, err := users.UserAdd(x.ctx(), &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	check(t, err)
	_, err = users.UserGrantRole(x.ctx(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	check(t, err)
	_, err = users.AuthEnable(x.ctx(), &pb.AuthEnableRequest{})
	check(t, err)
	return x
}

func (x *mix) logIn(at int) string {
	x.t.Helper()
	r, err := pb.NewAuthClient(x.conns[at]).Authenticate(x.ctx(),
		&pb.AuthenticateRequest{Name: "root", Password: "secret"})
	check(x.t, err)
	return r.Token
}

func (x *mix) as(token string) context.Context {
	return metadata.AppendToOutgoingContext(x.ctx(), "token", token)
}

func (x *mix) readAs(token string, at int) error {
	_, err := pb.NewKVClient(x.conns[at]).Range(x.as(token),
		&pb.RangeRequest{Key: []byte("k"), Serializable: true})
	return err
}

// accepts uses a new token of one member at another one.
func (x *mix) accepts(from, to int) {
	x.t.Helper()
	token := x.logIn(from)
	if x.members[to].Program.Kind == process.Etcd {
		x.logIn(to) // an etcd waits only for the entry before a login, also with its own tokens
	}
	if err := x.readAs(token, to); err != nil {
		x.t.Errorf("member %d refuses a token of member %d: %v", to, from, err)
	}
}

func (x *mix) refuses(token string, at int) {
	x.t.Helper()
	if err := x.readAs(token, at); !errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		x.t.Errorf("member %d answers the token %s with %v", at, token, err)
	}
}

func shifted(t *testing.T, token string, by int) string {
	prefix, index, _ := strings.Cut(token, ".")
	n, err := strconv.Atoi(index)
	check(t, err)
	return fmt.Sprint(prefix, ".", n+by)
}

func TestEachMemberAcceptsTheTokensOfAll(t *testing.T) {
	t.Parallel()
	x := withUsers(t, etcdProgram, cairnProgram, cairnProgram)
	for range 10 { // a follower often gets the call before it has applied the login
		for from := range x.members {
			for to := range x.members {
				x.accepts(from, to)
			}
		}
	}

	token := x.logIn(0)
	for _, forged := range []string{shifted(t, token, -1), shifted(t, token, 2),
		strings.Repeat("a", 16) + token[16:]} {
		x.refuses(forged, 1)
	}
	_, err := pb.NewAuthClient(x.conns[1]).UserChangePassword(x.as(token),
		&pb.AuthUserChangePasswordRequest{Name: "root", Password: "secret"})
	check(t, err)
	x.logIn(1)
	x.refuses(token, 1)
	x.refuses(shifted(t, token, 1), 1)
}

func TestWithoutEtcdALoginHasOneToken(t *testing.T) {
	t.Parallel()
	x := withUsers(t, cairnProgram, cairnProgram)
	x.accepts(0, 1)
	x.refuses(shifted(t, x.logIn(0), -1), 1)
}
