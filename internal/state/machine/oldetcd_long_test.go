//go:build long

package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestPasswordsOfOldEtcd: the log of a cluster that once ran etcd 3.4 may contain passwords instead
// of hashes. The users must be able to log in, and all members must store the same hashes.
func TestPasswordsOfOldEtcd(t *testing.T) {
	var entries []*raftpb.Entry
	add := func(k wire.Kind, q proto.Message) {
		c, err := wire.MessageCommand(1, k, q)
		require.NoError(t, err)
		entries = append(entries, &raftpb.Entry{Index: new(uint64(len(entries) + 1)),
			Term: new(uint64(1)), Data: wire.AppendCommand(nil, c)})
	}
	add(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: "ann", Password: "secret"})
	add(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: "bob", Password: "secret"})
	add(wire.KindAuthUserChangePassword, &pb.AuthUserChangePasswordRequest{Name: "bob",
		Password: "other"})
	hashes := func() (ann, bob []byte) {
		m, err := Open(Config{}, mem.New())
		require.NoError(t, err)
		require.NoError(t, m.Apply(entries, &Effects{}))
		a, _ := m.View().Auth.User("ann")
		b, _ := m.View().Auth.User("bob")
		return a.Hash, b.Hash
	}
	ann, bob := hashes()
	require.NoError(t, bcrypt.CompareHashAndPassword(ann, []byte("secret")))
	require.NoError(t, bcrypt.CompareHashAndPassword(bob, []byte("other")))
	again, _ := hashes()
	require.Equal(t, ann, again)
}
