//go:build e2e && linux

package usecases

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// colorServer answers with its setting. Some colors are bad for it.
const colorServer = `
import http.server, os, sys
color = os.environ["COLOR"]
print("started with", color + ".", os.getpid(), flush=True)
if color == "deadly":
    sys.exit(7)
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        sick = os.path.exists("sick-" + sys.argv[1]) or os.path.exists("poison-" + color)
        self.send_response(503 if sick else 200)
        self.end_headers()
        self.wfile.write(color.encode())
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Page).serve_forever()
`

// nginxFiles make nginx hide no failure: it tries no second instance.
var nginxFiles = map[string]string{
	"conf.d/nginx.toml": `[template]
src = "nginx.tmpl"
dest = "DIR/nginx.conf"
reload_cmd = "test ! -s DIR/pid || nginx -e stderr -s reload -c DIR/nginx.conf"`,
	"templates/nginx.tmpl": `daemon off; pid DIR/pid;
events {}
http {
  access_log off;
  client_body_temp_path DIR/t; proxy_temp_path DIR/t; fastcgi_temp_path DIR/t;
  uwsgi_temp_path DIR/t; scgi_temp_path DIR/t;
  upstream web { {{range service "web"}} server {{.Address}}; {{end}} server 127.0.0.1:1 down; }
  server { listen ADDRESS; location / { proxy_pass http://web; proxy_next_upstream off; } }
}`,
}

// fleet is the service web, each of whose machines has its own state directory.
type fleet struct {
	*scene
	machines []*machine
}

type machine struct {
	*command
	addr  string
	flags []string
}

// newFleet starts instances with the color blue.
func newFleet(t *testing.T, instances int, flags ...string) *fleet {
	t.Parallel()
	f := &fleet{scene: newScene(t, noMishap)}
	f.output("put", "config/color", "blue")
	for range instances {
		f.addMachine(flags...)
	}
	for _, m := range f.machines {
		m.says("the instance is listed")
	}
	return f
}

func (f *fleet) addMachine(flags ...string) *machine {
	m := &machine{addr: process.FreeAddr(f.t), flags: flags}
	f.machines = append(f.machines, m)
	f.boot(m)
	return m
}

func (m *machine) port() string { return m.addr[strings.LastIndexByte(m.addr, ':')+1:] }

func (f *fleet) stateOf(m *machine) string { return filepath.Join(f.dir, "state-"+m.port()) }

func (f *fleet) copiesOf(m *machine) []string {
	paths, err := filepath.Glob(filepath.Join(f.stateOf(m), "cairn", "settings", "*.json"))
	require.NoError(f.t, err)
	return paths
}

func (f *fleet) boot(m *machine) {
	cmd := exec.Command(process.Binary, "run", "--service", "web", "--addr", m.addr,
		"--health", "/", "--env", "config", "--watch", "--endpoints", f.member.Client)
	cmd.Args = append(append(cmd.Args, m.flags...), "--", "python3", "-c", colorServer, m.port())
	cmd.Dir, cmd.Env = f.dir, append(os.Environ(), "XDG_STATE_HOME="+f.stateOf(m))
	m.command = startJob(f.t, cmd)
	out := m.out
	f.t.Cleanup(func() {
		if f.t.Failed() {
			f.t.Logf("%s:\n%s", m.addr, out)
		}
	})
}

func (f *fleet) cutPower(m *machine) {
	m.stop(syscall.SIGKILL)
	testtime.Until(f.t, "the end of the program", func() bool {
		_, err := colorAt(m.addr)
		return err != nil
	})
}

// startsWith counts the programs with a color that the present processes have started.
func (f *fleet) startsWith(color string) (count int) {
	for _, m := range f.machines {
		count += strings.Count(m.out.String(), "started with "+color+".")
	}
	return count
}

func (f *fleet) awaitColor(color string, machines ...*machine) {
	for _, m := range machines {
		testtime.UntilNoError(f.t, m.addr+" with "+color, func() error {
			got, err := colorAt(m.addr)
			if err == nil && got != color {
				return fmt.Errorf("it answers with %s", got)
			}
			return err
		})
	}
}

// awaitHalt returns what CI learns.
func (f *fleet) awaitHalt(flags ...string) string {
	wait := f.bystander(append([]string{"services", "web", "--wait"}, flags...)...)
	require.Equal(f.t, 1, wait.exitCode(), wait.out)
	return wait.out.String()
}

func colorAt(addr string) (string, error) {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := web.Get("http://" + addr)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %d", response.StatusCode)
	}
	return string(body), err
}

// startNginx returns its address. "cairn render" keeps its list of instances.
func (f *fleet) startNginx() string {
	addr, dir := process.FreeAddr(f.t), f.t.TempDir()
	for name, text := range nginxFiles {
		text = strings.NewReplacer("DIR", dir, "ADDRESS", addr).Replace(text)
		require.NoError(f.t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(f.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	f.bystander("render", "--confdir", dir, "--watch").says("Up to date")
	startJob(f.t, exec.Command("nginx", "-e", "stderr", "-c", filepath.Join(dir, "nginx.conf")))
	f.awaitColor("blue", &machine{addr: addr})
	return addr
}

// callSteadily calls until the result is called, which checks that no call has failed.
func (f *fleet) callSteadily(addr string) (end func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	calls, failure := 0, make(chan error, 1)
	go func() {
		var err error
		for err == nil && clock.Sleep(ctx, 20*time.Millisecond) == nil { // real time: their pace
			_, err = colorAt(addr)
			calls++
		}
		failure <- err
	}()
	return func() {
		cancel()
		require.NoError(f.t, <-failure)
		require.Positive(f.t, calls)
		f.t.Logf("%d calls, and none has failed", calls)
	}
}
