package auth

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

func (r *rig) grant(kind authpb.Permission_Type, key, end string) {
	require.NoError(r.t, r.do(func(b engine.Batch) error {
		return r.Grant(b, "app", &Permission{Type: kind, Key: []byte(key), End: []byte(end)})
	}))
}

func TestAGrantReplacesThePermissionForItsRange(t *testing.T) {
	r := newRig(t)
	require.NoError(t, r.do(func(b engine.Batch) error { return r.AddRole(b, "app") }))
	for _, bounds := range [][2]string{{"c", ""}, {"a", "z"}, {"b", ""}, {"a", "y"}} {
		r.grant(authpb.READWRITE, bounds[0], bounds[1])
	}
	r.grant(authpb.READ, "b", "")

	role, _ := r.View().Role("app")
	var got []string
	for _, p := range role.Permissions {
		got = append(got, fmt.Sprintf("%s-%s %v", p.Key, p.End, p.Type))
	}
	require.Equal(t, []string{"a-z READWRITE", "a-y READWRITE", "b- READ", "c- READWRITE"}, got)
}

func TestTheListOfRolesIsThatOfEtcd(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"\xff", "\xfe", "app"} {
		require.NoError(t, r.do(func(b engine.Batch) error { return r.AddRole(b, name) }))
	}
	require.Equal(t, []string{"app", "\xfe"}, r.View().Roles())
}

func TestAPermissionWithoutAnEndCoversAllLaterKeysOfALease(t *testing.T) {
	held := []*Role{newRole("app", []Permission{{authpb.READWRITE, []byte("b"), []byte{0}}})}
	for key, covered := range map[string]bool{"a": false, "c": true} {
		asked := 0
		need := Need{Write: true, Keys: func(from string) (string, bool) {
			asked++
			require.Equal(t, 1, asked)
			return key, from <= key
		}}
		require.Equal(t, covered, allCovered(held, need), key)
	}
}
