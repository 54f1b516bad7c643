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

// Release 0.6.0 ignores Bitnami's variables, and uses that directory only if it is named.
func TestAnUpgradeInBitnamisDirectoryLocksNobodyOut(t *testing.T) {
	const (
		named         = "ETCD_DATA_DIR=" + bitnamiData + " "
		password      = "ETCD_ROOT_PASSWORD=secret"
		cairnInVolume = bitnamiData + "/member/db/CURRENT"
	)
	for container, want := range map[testContainer]bool{
		{files: cairnInVolume, env: named + password}:              true,
		{files: cairnInVolume, env: named + "ETCD_ROOT_PASSWORD="}: false,
		{files: cairnInVolume, env: password}:                      false,
		{files: cairnInOwn, env: "ETCD_ROOT_PASSWORD_FILE=file"}:   true,
		{files: etcdInVolume, env: named + password}:               false,
	} {
		o, err := container.parse(t)
		require.NoError(t, err, "%+v", container)
		require.Equal(t, want, o.Config.KeepsOpenStore(), "%+v", container)
	}
}
