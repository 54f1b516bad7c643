//go:build e2e && linux

package sick

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A voter with little disk space keeps its place.
func TestASpareReplacesOnlyASilentVoter(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	secret := "--cluster-secret-file=" + file
	require.NoError(t, os.WriteFile(file, []byte(clustersecret.New().String()), 0o600))
	s := newScene(t, cairn, "--autopilot", secret)
	clients, peers := "http://"+process.FreeAddr(t), "http://"+process.Router+":2380"
	spare := s.start(cairn, "--autopilot", secret, "--replace-after=10s", "--cluster-size=3",
		"--join", strings.Replace(s.Members[0].URL(), ":2379", ":2380", 1),
		"--data-dir", t.TempDir(),
		"--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers)
	logs := func(text string) {
		testtime.Until(s.t, text, func() bool { return strings.Contains(spare.Printed(), text) })
	}
	logs("it is a spare")
	require.NoError(t, faultlab.LittleDisk(s.Cluster, s.sick))
	time.Sleep(25 * time.Second) // real time: the length of the fault
	require.NotContains(t, spare.Printed(), "starting local member")
	require.NoError(t, s.Repair())
	require.NoError(t, faultlab.Isolated(s.Cluster, s.sick))
	logs("ready to serve")
}
