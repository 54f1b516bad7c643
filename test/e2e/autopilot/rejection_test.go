//go:build e2e && unix

package autopilot

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestARejectedCertificateIsNoOutage(t *testing.T) {
	t.Parallel()
	s, other, state := newSite(t), newSite(t), t.TempDir()
	s.startEmpty()
	s.does("cluster", "init", s.dir)
	s.does("put", "config/color", "blue")
	run := func(site *site, flags ...string) (string, error) {
		args := append([]string{"run", "--endpoints", "https://" + s.address, "--cacert",
			s.dir + "/m1/ca.crt", "--service", "web", "--addr", "127.0.0.1:1"}, flags...)
		if site != nil { // both certificates have the same name, and so the same local copy
			args = append(args, "--cert", site.dir+"/clients/root/client.crt",
				"--key", site.dir+"/clients/root/client.key")
		}
		cmd := exec.Command(process.Binary, append(args, "--", "echo", "begun")...)
		cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+state)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	copies := func() []string {
		paths, err := filepath.Glob(state + "/cairn/settings/*.json")
		require.NoError(t, err)
		return paths
	}
	watch := []string{"--env", "config", "--watch", "--dial-timeout", "1m"}
	out, err := run(s, watch...)
	require.NoError(t, err, out)
	require.Len(t, copies(), 1)

	s.kill()
	out, err = run(s, watch...)
	require.NoError(t, err, out)
	require.Contains(t, out, "begun")
	s.member = process.Background(t, process.Binary, "--config-file", s.dir+"/m1/cairn.yaml")
	s.member.Out.Await(t, "ready to serve")

	for _, certificate := range []*site{nil, other} {
		for _, flags := range [][]string{nil, watch} {
			out, err = run(certificate, flags...)
			require.Error(t, err, out)
			require.Contains(t, out, "the members reject the client's certificate")
			require.NotContains(t, out, "begun")
		}
	}
	require.Empty(t, copies())
}
