package mixed

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/release"
)

func (x *mix) signOut(token string, at int) {
	x.t.Helper()
	q, err := http.NewRequestWithContext(x.ctx(), http.MethodPost,
		"http://"+x.members[at].Addr+"/cairn/v1/session/end", nil)
	check(x.t, err)
	q.Header.Set("Authorization", token)
	response, err := http.DefaultClient.Do(q)
	check(x.t, err)
	check(x.t, response.Body.Close())
	require.Equal(x.t, http.StatusNoContent, response.StatusCode)
}

// etcd does not know a sign-out, so the token stays valid there.
func TestASignOutBesideEtcdAndThePreviousRelease(t *testing.T) {
	t.Parallel()
	path, err := release.Build(release.Previous)
	check(t, err)
	old := process.Program{Kind: process.Cairn, Path: path}
	key := filepath.Join(t.TempDir(), "key")
	check(t, os.WriteFile(key, []byte("secret"), 0o600))
	for name, kind := range map[string]string{
		"simple": "simple",
		"jwt":    "jwt,sign-method=HS256,priv-key=" + key,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			flags := func(p process.Program) []string {
				return append(cheapPasswords(p), "--auth-token", kind, "--log-level", "warn")
			}
			x := enableUsers(t, begin(t, nil, flags, cairnProgram, old, etcdProgram))
			ended := x.logIn(0)
			x.signOut(ended, 0)
			x.refuses(ended, 0)
			for i := range x.members {
				x.accepts(0, i)
				x.accepts(i, 0)
				x.holdsAsTheFirst(i)
			}
			x.refuses(ended, 1)

			// An etcd writes the text of an entry that it refuses to its log.
			log, err := os.ReadFile(x.members[2].LogFile())
			check(t, err)
			require.Contains(t, string(log), "cairn/sign-out/1/")
			secret, _, _ := strings.CutLast(ended, ".")
			require.False(t, strings.Contains(string(log), secret), "etcd's log has the token")

			check(t, x.members[0].Kill()) // the previous release then replays the entry
			x.members[0].Program = old
			check(t, x.members[0].Start(x.ctx()))
			x.reconnect(0)
			x.accepts(0, 0)
			x.refuses(ended, 0)
			x.holdsAsTheFirst(2)
		})
	}
}

// holdsAsTheFirst compares the revisions of the keys and of the users, after a write.
func (x *mix) holdsAsTheFirst(who int) {
	x.t.Helper()
	revisions := func(at int) (keys int64, users uint64) {
		ctx := x.as(x.logIn(at))
		put, err := pb.NewKVClient(x.conns[at]).Put(ctx, &pb.PutRequest{Key: []byte("k")})
		check(x.t, err)
		status, err := pb.NewAuthClient(x.conns[at]).AuthStatus(ctx, &pb.AuthStatusRequest{})
		check(x.t, err)
		return put.Header.Revision, status.AuthRevision
	}
	keys, users := revisions(0)
	itsKeys, itsUsers := revisions(who)
	require.Equal(x.t, keys+1, itsKeys)
	require.Equal(x.t, users, itsUsers)
}
