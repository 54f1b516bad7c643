package flags

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheUsersSettingsOutrankBitnamisDefaults(t *testing.T) {
	const urls = "ALLOW_NONE_AUTHENTICATION=true ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 " +
		"ETCD_ADVERTISE_CLIENT_URLS=http://etcd:2379"
	for container, want := range map[testContainer]map[string]string{
		{env: urls}: {"advertise-client-urls": "http://etcd:2379"},

		{files: "own/member/snap/db", mounted: true}: {"data-dir": "own"},

		{files: bitnamiConfig + ` f={"name":"m1"}`, env: "ETCD_CONFIG_FILE=f"}: {"name": "m1"},
	} {
		o, err := container.parse(t)
		require.NoError(t, err, "%+v", container)
		require.Subset(t, o.Settings(), want, "%+v", container)
	}
}

func TestAnUnreadableVolumeOfBitnamiIsNotEmpty(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the image is for Linux")
	}
	root, volume := t.TempDir(), t.TempDir()
	require.NoError(t, os.Symlink(volume, filepath.Join(root, bitnamiVolumes)))
	// Unlike a missing permission, a loop stops root, too.
	require.NoError(t, os.Symlink("etcd", filepath.Join(volume, "etcd")))
	env := []string{"CAIRN_DEFAULT_ETCD_DATA_DIR=own", "ETCD_DATA_DIR=" + t.TempDir()}
	_, err := parseBelow(root, nil, env, t.Output())
	require.ErrorContains(t, err, "bitnami/etcd")
}

// Release 0.6.0 ignores Bitnami's variables.
func TestAnEmptyPasswordStopsNoUpgrade(t *testing.T) {
	_, err := testContainer{files: bitnamiData + "/member/db/CURRENT",
		env: "ETCD_ROOT_PASSWORD= ETCD_DATA_DIR=" + bitnamiData}.parse(t)
	require.NoError(t, err)
}

func TestTheImageKnowsWhereOtherImagesKeepData(t *testing.T) {
	for args, want := range map[string][]string{
		"":                          {"default.etcd", "opt/bitnami/etcd/data"},
		"--name m1":                 {"m1.etcd", "var/lib/etcd/m1.etcd"},
		"--data-dir store":          {"store"},
		"--data-dir " + t.TempDir(): nil,
	} {
		o, err := testContainer{args: args}.parse(t)
		require.NoError(t, err)
		require.Equal(t, want == nil, o.Config.FormerDataDirs() == nil, args)
		for _, dir := range want {
			require.Contains(t, o.Config.FormerDataDirs(), filepath.FromSlash(dir))
		}
	}
}
