//go:build e2e && linux

package usecases

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestAnInstanceStaysInViewWithItsEnding(t *testing.T) {
	t.Parallel()
	if os.Getenv("ETCD_PROGRAM") != "" {
		t.Skip("an etcd has no list of services")
	}
	s := newScene(t, noMishap)
	list := func(name, pattern string) (out string) {
		testtime.Until(t, pattern, func() bool {
			out = s.output("services", name+"/")
			return regexp.MustCompile(pattern).MatchString(out)
		})
		return out
	}
	start := func(name, script string) *command {
		c := s.bystander("run", "--service", name, "--addr", process.FreeAddr(t), "--ttl", "3",
			"--health", "tcp://"+s.member.Client, "--shutdown-delay=0s", "--", "sh", "-c", script)
		list(name, ` healthy `)
		return c
	}

	start("stopped", "exec sleep 3600").harm("SIGTERM")
	require.NotContains(t, list("stopped", ` ended .* it was stopped\n`), "has lost")

	start("crashed", "until [ -e crash ]; do sleep 0.05; done; exit 3")
	s.touch("crash")
	list("crashed", ` ended .* exit status 3\nThe service crashed has lost 1 instance`)

	start("killed", "exec sleep 3600").harm("SIGKILL")
	out := list("killed", `^No services were found.\n(?s:.*) vanished .*\n.* has lost 1 instance`)
	s.output("del", regexp.MustCompile(`delete the key (\S+)\.\n`).FindStringSubmatch(out)[1])
	require.Equal(t, "No services were found.\n", s.output("services", "killed/"))
}
