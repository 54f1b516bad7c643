package flags

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	etcdInVolume = bitnamiData + "/member/snap/db"
	cairnInOwn   = "own/member/db/CURRENT"
)

// testContainer has lists whose items are separated by spaces.
type testContainer struct {
	files   string // PATH or PATH=CONTENT
	env     string
	args    string
	mounted bool
}

func (c testContainer) parse(t *testing.T) (*Options, error) {
	t.Chdir(t.TempDir())
	if c.mounted {
		require.NoError(t, os.Symlink(t.TempDir(), bitnamiVolumes))
	}
	for file := range strings.FieldsSeq(c.files) {
		path, content, _ := strings.Cut(file, "=")
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(content+"\n"), 0o600))
	}
	env := strings.Fields("CAIRN_DEFAULT_ETCD_DATA_DIR=own " + c.env)
	return parseBelow(".", strings.Fields(c.args), env, io.Discard)
}

func TestTheImageFindsBitnamisData(t *testing.T) {
	for container, want := range map[testContainer]string{
		{}:                    "own",
		{mounted: true}:       bitnamiData,
		{files: etcdInVolume}: bitnamiData,
		{files: bitnamiData + "/member/db/CURRENT"}:                  bitnamiData,
		{files: etcdInVolume, env: "ETCD_DATA_DIR=other"}:            bitnamiData,
		{files: etcdInVolume, env: "ETCD_START_FROM_SNAPSHOT=yes"}:   bitnamiData,
		{files: etcdInVolume + " " + bitnamiConfig}:                  bitnamiData,
		{files: etcdInVolume + " " + cairnInOwn}:                     "own",
		{files: etcdInVolume, args: "--data-dir other"}:              "other",
		{files: `f={"data-dir":"other"}`, env: "ETCD_CONFIG_FILE=f"}: "other",
		{mounted: true, env: "ETCD_DATA_DIR=other"}:                  "other",
		{files: bitnamiConfig + `={"data-dir":"other"}`}:             "other",
	} {
		o, err := container.parse(t)
		require.NoError(t, err, "%+v", container)
		require.Equal(t, filepath.FromSlash(want), o.Config.DataDir, "%+v", container)
	}
}

func TestTheImageTakesBitnamisPassword(t *testing.T) {
	const password = "ETCD_ROOT_PASSWORD=secret "
	for container, want := range map[testContainer]string{
		{env: password}:                                            "secret",
		{env: password, files: etcdInVolume}:                       "secret",
		{env: password, files: bitnamiConfig}:                      "secret",
		{env: password + "ALLOW_NONE_AUTHENTICATION=yes"}:          "secret",
		{env: password + "ETCD_ROOT_PASSWORD_FILE=file"}:           "file",
		{env: password + "CAIRN_ROOT_PASSWORD_FILE=ours"}:          "ours",
		{env: "ETCD_ROOT_PASSWORD= ALLOW_NONE_AUTHENTICATION=Yes"}: "",
		{env: "ETCD_ROOT_PASSWORD_FILE=late", files: etcdInVolume}: "late",
		// Outside of the image, the variable has no effect.
		{env: password + "CAIRN_DEFAULT_ETCD_DATA_DIR="}: "",
	} {
		o, err := container.parse(t)
		require.NoError(t, err, "%+v", container)
		require.Equal(t, want != "" && want != "ours", o.Config.KeepsOpenStore(), "%+v", container)
		got := cmp.Or(o.Config.RootPassword, o.Config.RootPasswordFile)
		require.Equal(t, want, got, "%+v", container)
	}
}

func TestTheImageTakesBitnamisOptions(t *testing.T) {
	o, err := testContainer{files: "name=m1", env: "ETCD_NAME=other ETCD_NAME_FILE=name " +
		"ETCD_CFG_CLIENT_CERT_AUTH=true ETCD_CFG_CLIENT_KEY_FILE=k ETCD_CFG_PEER_AUTO_TLS=true " +
		"ETCD_CERT_FILE=c ETCD_ROOT_PASSWORD=p ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
	}.parse(t)
	require.NoError(t, err)
	require.Subset(t, o.Settings(), map[string]string{
		"name": "m1", "client-cert-auth": "true", "key-file": "k", "cert-file": "c",
		"peer-auto-tls": "true", "advertise-client-urls": "http://127.0.0.1:2379",
	})
	require.Empty(t, o.notes)
}

func TestTheImageDoesNotStartEmptyOrOpenInBitnamisPlace(t *testing.T) {
	for container, want := range map[testContainer]string{
		{env: "ETCD_ROOT_PASSWORD="}:                    "ETCD_ROOT_PASSWORD is empty",
		{env: "ALLOW_NONE_AUTHENTICATION=no"}:           "ETCD_ROOT_PASSWORD is empty",
		{env: "ETCD_START_FROM_SNAPSHOT=yes"}:           "cairn restore FILE --data-dir own",
		{env: "ETCD_CLIENT_CERT_AUTH_FILE=missing"}:     "ETCD_CLIENT_CERT_AUTH_FILE",
		{env: "ETCD_CFG_NAME=m1", files: bitnamiConfig}: "move it into that file",
	} {
		_, err := container.parse(t)
		require.ErrorContains(t, err, want, "%+v", container)
	}
}

// FuzzBitnamiVariables checks that no other variable takes the data or the password away.
func FuzzBitnamiVariables(f *testing.F) {
	for _, name := range []string{"CFG_NAME", "CFG_", "NAME_FILE", "DATA_DIR", "ROOT_PASSWORD"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		name, _, _ = strings.Cut(strings.Join(strings.Fields(name), ""), "=")
		o, err := testContainer{files: etcdInVolume + " value=text",
			env: "ETCD_" + name + "=value ETCD_ROOT_PASSWORD=secret"}.parse(t)
		if err == nil {
			require.Equal(t, filepath.FromSlash(bitnamiData), o.Config.DataDir)
			require.NotEmpty(t, o.Config.RootPassword+o.Config.RootPasswordFile)
		}
	})
}
