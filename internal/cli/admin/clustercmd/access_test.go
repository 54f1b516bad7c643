package clustercmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/cairn-kv/cairn/client"
)

func TestAnAccessGivesOnlyItsOwnPermission(t *testing.T) {
	read := &authpb.Permission{PermType: client.PermRead, Key: []byte("a/"), RangeEnd: []byte("a0")}
	require.True(t, access{prefix: "a/"}.gives(read))
	require.False(t, access{prefix: "a/", writes: true}.gives(read))
	require.False(t, access{prefix: "b/"}.gives(read))
	read.PermType = client.PermReadWrite
	require.False(t, access{prefix: "a/"}.gives(read))
}

func TestTheVariablesOfAClientNameNothingOfTheAdministrator(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"new . --member a=db", "client . web"} {
		_, err := runCluster(line)
		require.NoError(t, err)
	}
	text := filesHere(t)[filepath.FromSlash("clients/web/client.env")]
	require.Contains(t, text, "ETCDCTL_ENDPOINTS=https://db:2379\n")
	require.NotContains(t, text, "root")
}

func TestReadIsRefusedOnlyWhereAPrefixWouldWrite(t *testing.T) {
	for pair, refused := range map[[2]string]bool{
		{"web", "web"}: true, {"web/", "web"}: true, {"web", "web/a"}: true,
		{"web", "web.failed/"}: true, {"web", "web-config"}: false, {"web/a", "web"}: false,
		{"web.failed/", "web"}: true,
	} {
		s := clusterSetup{prefixes: pair[:1], readPrefixes: pair[1:]}
		require.Equal(t, refused, s.checkAccesses() != nil, pair)
	}
}

// oneRole is a cluster with a user whose role has one permission.
type oneRole struct {
	client.Auth
	permission *authpb.Permission
}

func (r oneRole) RoleGet(context.Context, string) (*client.AuthRoleGetResponse, error) {
	return &client.AuthRoleGetResponse{Perm: []*authpb.Permission{r.permission}}, nil
}

func (oneRole) UserGet(context.Context, string) (*client.AuthUserGetResponse, error) {
	return &client.AuthUserGetResponse{}, nil
}

// A role has one permission for each range, so --read would replace the right to write.
func TestAnAdditionTakesNoRightAway(t *testing.T) {
	s, _ := threeFolders(t)
	s.readPrefixes = []string{"web"}
	has := &authpb.Permission{PermType: client.PermRead, Key: []byte("web/"),
		RangeEnd: []byte("web0")}
	require.NoError(t, s.checkAddition(t.Context(), oneRole{permission: has}, "web", "client-web"))
	has.PermType = client.PermReadWrite
	require.ErrorContains(t, s.checkAddition(t.Context(), oneRole{permission: has}, "web",
		"client-web"), "takes no right away")
}

func TestRenewGivesEachClientVariablesThatAllReadersTake(t *testing.T) {
	s, _ := threeFolders(t)
	require.NoError(t, s.dir.AddClient("web", "", nil))
	root, web := filepath.FromSlash("clients/root/client.env"),
		filepath.FromSlash("clients/web/client.env")
	fresh := filesHere(t)
	const ofEarlierRelease = `# In bash: . FOLDER/client.env    In another shell: cd FOLDER && . ./client.env
cairn_folder=$(CDPATH= cd -- "$(dirname -- "${BASH_SOURCE:-.}")" >/dev/null && pwd)
export ETCDCTL_CACERT="$cairn_folder/ca.crt"
export ETCDCTL_CERT="$cairn_folder/client.crt"
export ETCDCTL_KEY="$cairn_folder/client.key"
unset cairn_folder
export ETCDCTL_ENDPOINTS='https://[::1]:1'
OWN=1`
	require.NoError(t, os.WriteFile(web, []byte(ofEarlierRelease), 0o600))
	require.NoError(t, os.Remove(root))
	paths, _, _ := strings.Cut(fresh[web], "ETCDCTL_ENDPOINTS=")

	for range 2 {
		_, err := s.dir.Renew()
		require.NoError(t, err)
		require.Equal(t, fresh[root], filesHere(t)[root])
		require.Equal(t, paths+"OWN=1\nETCDCTL_ENDPOINTS=https://[::1]:1\n", filesHere(t)[web])
	}
}
