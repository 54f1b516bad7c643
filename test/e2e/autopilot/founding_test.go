//go:build e2e && unix

package autopilot

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/process"
)

// site is a directory of "cairn cluster new --local" with one member.
type site struct {
	fleet
	dir, address string
	member       *process.Server
}

func (s *site) cairn(args ...string) (string, error) {
	script := `. "$0"/admin.env; exec "$@"`
	out, err := exec.Command("sh", append([]string{"-c", script, s.dir, process.Binary},
		args...)...).CombinedOutput()
	return string(out), err
}

func (s *site) does(args ...string) string {
	s.t.Helper()
	out, err := s.cairn(args...)
	require.NoError(s.t, err, out)
	return out
}

// startEmpty starts the member without data.
func (s *site) startEmpty() {
	s.kill()
	require.NoError(s.t, os.RemoveAll(filepath.Join(s.dir, "m1", "data")))
	s.member = process.Background(s.t, process.Binary, "--config-file", s.dir+"/m1/cairn.yaml")
}

func (s *site) kill() {
	if s.member != nil {
		require.True(s.t, s.member.Running(), s.member.Printed())
		s.member.Kill()
	}
}

func newSite(t *testing.T) *site {
	s := &site{fleet: fleet{t: t}, dir: filepath.Join(t.TempDir(), "prod"),
		address: process.FreeAddr(t)}
	out, err := exec.Command(process.Binary, "cluster", "new", s.dir, "--local",
		"--member", "m1="+s.address).CombinedOutput()
	require.NoError(t, err, string(out))
	// The port after a free one may be in use.
	var port int
	_, err = fmt.Sscanf(regexp.MustCompile(`\d+$`).FindString(s.address), "%d", &port)
	require.NoError(t, err)
	s.edit(fmt.Sprintf(`https://[\d.]+:%d`, port+1), "https://"+process.FreeAddr(t))
	return s
}

func (s *site) edit(pattern, with string) {
	file := s.dir + "/m1/cairn.yaml"
	text, err := os.ReadFile(file)
	require.NoError(s.t, err)
	require.Regexp(s.t, pattern, string(text))
	text = regexp.MustCompile(pattern).ReplaceAll(text, []byte(with))
	require.NoError(s.t, os.WriteFile(file, text, 0o600))
}

func TestClusterInitEndsThePermissionToFound(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.startEmpty()
	s.member.Out.Await(t, "ready to serve") // as a script that waits before it runs init
	s.does("cluster", "init", s.dir)
	s.does("put", "k", "v")

	s.startEmpty()
	s.member.Out.Await(t, "its permission has ended")
	out, err := s.cairn("cluster", "init", s.dir)
	require.Error(t, err)
	require.Contains(t, out, "cairn cluster init "+s.dir+" --anew")
	require.NoDirExists(t, s.dir+"/m1/data/member")

	require.Contains(t, s.does("cluster", "init", s.dir, "--anew"), "Authentication is on")
	require.Empty(t, s.does("get", "k"))
}

func TestClusterInitGivesThePermissionAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.edit(`found-until: .*`, "found-until: 2020-01-01T00:00:00Z")
	s.startEmpty()
	s.member.Out.Await(t, "its permission has ended")

	config, err := tlsfiles.Files{CA: s.dir + "/m1/ca.crt", Cert: s.dir + "/m1/backup.crt",
		Key: s.dir + "/m1/backup.key"}.Config()
	require.NoError(t, err)
	q, err := http.NewRequest(http.MethodPut, "https://"+s.address+"/cairn/found/1", nil)
	require.NoError(t, err)
	response, err := (&http.Transport{TLSClientConfig: config}).RoundTrip(q)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusForbidden, response.StatusCode, "another user than root")

	require.Contains(t, s.does("cluster", "init", s.dir), "Authentication is on")
}

func TestOnlyAnewOverrulesThatTheClusterExists(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.edit(`initial-cluster-state: new`, "initial-cluster-state: existing")
	s.startEmpty()
	order := process.Background(t, process.Binary, "cluster", "init", s.dir)
	s.member.Out.Await(t, "root permits the bootstrap")
	time.Sleep(5 * time.Second) // real time: a joiner listens for 3 s, and would found then
	require.NoDirExists(t, s.dir+"/m1/data/member")
	// Otherwise the first command could turn authentication on during a call of the second.
	order.Kill()
	require.Contains(t, s.does("cluster", "init", s.dir, "--anew"), "Authentication is on")
}

func TestTheDoctorSaysHowToEndThePermission(t *testing.T) {
	t.Parallel()
	f := found(t, 1)
	m := f.Members[0]
	doctor := func() string { out, _ := f.run(m, "doctor"+patient); return out }
	require.Contains(t, doctor(), "set --initial-cluster-state=existing")
	m.Stop()
	m.Start("--initial-cluster-state=existing")
	require.NotContains(t, doctor(), "would bootstrap")
	f.empty(m)
	m.Launch("--initial-cluster-state=existing")
	f.logs(m, "cairn restore")
	require.Contains(t, doctor(), "it needs a member with data")
}

// An open peer port stands for the line "none" in the secret, which a move from etcd needs.
func TestAnAnnouncedMemberJoinsWithAnOpenPeerPort(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret, []byte("none\n"+clustersecret.New().String()), 0o600))
	f := plan(t, 2)
	old, added := f.Members[0], f.Members[1]
	old.Start("--autopilot=false", "--cluster-secret-file=",
		"--initial-cluster", old.Name+"="+old.PeerURL())
	flags := []string{"--cluster-secret-file", secret, "--initial-cluster-state=existing"}
	require.Contains(t, added.Refusal(flags...), "needs a protected peer port")
	f.must(old, "ctl member add m2 --peer-urls "+added.PeerURL())
	added.Launch(flags...)
	f.awaitVoters(old, added)
}

func TestAnAnnouncedMemberJoinsAnEtcd(t *testing.T) {
	heavy(t)
	f := plan(t, 2)
	etcd, added := f.Members[0], f.Members[1]
	etcd.Program, etcd.Flags = os.Getenv("ETCD_PROGRAM"), f.common[2:]
	require.NotEmpty(t, etcd.Program, "set ETCD_PROGRAM")
	etcd.Start("--initial-cluster", etcd.Name+"="+etcd.PeerURL())
	added.Launch("--cluster-secret-file=", "--initial-cluster-state=existing")
	f.logs(added, "it runs etcd")
	f.must(etcd, "ctl member add m2 --peer-urls "+added.PeerURL())
	f.awaitVoters(etcd, added)
}
