package process

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process/launcher"
)

// serverLine is the line of the guide that a reader repeats for each member.
var serverLine = regexp.MustCompile(`(?m)^.*server .*10\.0\.0\.1:2379.*\n`)

// RunReverseProxy runs nginx or haproxy with the settings of the guide, until the test ends. The
// key of the certificate has the ending .key. The test must be in a folder of this module.
func RunReverseProxy(t *testing.T, proxy, addr string, members []string, cert, ca string) {
	guide, err := os.ReadFile("../../docs/guide/reverse-proxy.md")
	require.NoError(t, err)
	_, settings, _ := strings.Cut(string(guide), "```"+proxy+"\n")
	settings, _, _ = strings.Cut(settings, "```")
	settings = serverLine.ReplaceAllStringFunc(settings, func(line string) (lines string) {
		for i, member := range members {
			name := fmt.Sprint("member", i+1)
			lines += strings.NewReplacer("10.0.0.1:2379", member, "member1", name).Replace(line)
		}
		return lines
	})
	settings = strings.NewReplacer("10.0.0.9:2379", addr, "/etc/cairn/proxy.pem", cert,
		"/etc/cairn/ca.pem", ca).Replace(settings)
	require.NotContains(t, settings, "10.0.0.")

	file := filepath.Join(t.TempDir(), "settings")
	args := []string{"-db", "-n", "1000", "-f", file}
	if proxy == "nginx" {
		args = []string{"-e", "stderr", "-c", file}
		settings = fmt.Sprintf("daemon off; master_process off; pid %s.pid;\n"+
			"events { worker_connections 4096; }\nhttp { access_log off;\n%s}", file, settings)
	}
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))
	RunProxy(t, addr, proxy, args...)
}

// RunProxy runs a program until the test ends, and waits until it listens.
func RunProxy(t *testing.T, addr, program string, args ...string) {
	var proxy launcher.Server
	require.NoError(t, proxy.Exec(append([]string{program}, args...)...))
	t.Cleanup(func() {
		proxy.Kill()
		if t.Failed() {
			t.Log(proxy.LogTail())
		}
	})
	require.NoError(t, proxy.Poll(t.Context(), func() error {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return c.Close()
	}))
}
