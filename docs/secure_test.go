//go:build e2e && unix

package docs

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// machines plays each machine by a folder. test/e2e/dist/guides.sh uses the package and systemd.
const machines = `
set -e
top=$PWD
on() { host=${1#root@}; root=$top/${host%%:*}; mkdir -p "$root/etc/cairn"; }
moved() { sed -E "s,/(etc|var/lib|var/log)/cairn,$root&,g; s,/usr/bin/,," "$@"; }
scp() { on "${!#}"; cp "${@:1:$#-1}" "$root/etc/cairn"; }
ssh() ( on "$1"; unset ${!ETCDCTL_*}; eval "$(moved <<<"$2")" )
chown() { ls "${@:2}"; }
unit() { mkdir -p "$root/var/log/$(sed -n s/^LogsDirectory=//p "$UNITS/$1.service")"
  exec $(moved "$UNITS/$1.service" | sed -n s/^ExecStart=//p); }
systemctl() {
  case "$1 ${!#}" in
  "stop cairn") kill $(<"$root/pid"); while grep -qs '^State:.[^Z]' /proc/$(<"$root/pid")/status; do sleep 0.05; done ;;
  "restart cairn") systemctl stop cairn; systemctl start cairn ;;
  "enable cairn") moved -i cairn.yaml backup.env; systemctl start cairn ;;
  "start cairn") unit cairn >"$root/log" 2>&1 & echo $! >"$root/pid" ;;
  "start cairn-backup") set -a; . "$root/etc/cairn/backup.env"; unit cairn-backup ;;
  esac
}
[ ! -e prod ] || . prod/admin.env
`

// shellIn returns a function that runs commands in dir. What they start ends with the test.
func shellIn(t *testing.T, dir string) func(script string) string {
	process.NoteSources()
	units, err := filepath.Abs("../deploy/systemd")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(process.Binary, filepath.Join(dir, "cairn")))
	return func(script string) string {
		t.Helper()
		ctx := testtime.Context(t)
		cmd := exec.CommandContext(ctx, "bash", "-c", testtime.Shell+machines+script)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "UNITS=" + units}
		cmd.Env = append(cmd.Env, "ETCDCTL_DIAL_TIMEOUT=20s", "ETCDCTL_COMMAND_TIMEOUT=20s")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		out, err := cmd.CombinedOutput()
		t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		require.NoError(t, err, "%s\n%s", script, out)
		return string(out)
	}
}

// secureShell is for the pages about the cluster of guide/secure.md. Its machines get loopback
// addresses and a free port. The output has the paths that a reader would see.
func secureShell(t *testing.T) (sh func(string) string, dir string, port int) {
	dir = t.TempDir()
	run := shellIn(t, dir)
	port, err := ports.Block(2)
	require.NoError(t, err)
	host := regexp.MustCompile(`(--member m\d=10\.0\.0\.\d)|(https://10\.0\.0\.\d):2379`)
	machine := regexp.MustCompile(regexp.QuoteMeta(dir) + `/127\.0\.0\.\d/`)
	sh = func(script string) string {
		t.Helper()
		script = host.ReplaceAllString(script, fmt.Sprint("$1$2:", port))
		out := machine.ReplaceAllString(run(strings.ReplaceAll(script, "10.0.0.", "127.0.0.")), "/")
		return strings.ReplaceAll(out, dir, readersDir)
	}
	if *afterSpare {
		sh = secureAfterSpare(sh)
	}
	return sh, dir, port
}

func TestCommandsOfTheSecureGuide(t *testing.T) {
	t.Parallel()
	sh, dir, port := secureShell(t)
	addition, _ := splitBlocks(t, "guide/change-members.md", addToASecureCluster)
	renewal, _ := splitBlocks(t, "guide/tls.md", renewCertificates)
	page := follow(t, sh, slices.Concat(readBlocks(t, "guide/secure.md"), addition, renewal))
	printed, start := page.run("cluster new"), page.commands("for i in 1 2 3;")
	require.Contains(t, printed, regexp.MustCompile(`'.*'`).FindString(start))
	sh(start)
	require.Contains(t, sh("! cairn cluster client prod shop --prefix a"), "authentication is off")
	page.run("cluster init")
	page.await("cairn status")
	for _, step := range []string{"cairn-backup", "client prod shop", "get app/color",
		"client prod web"} {
		page.run(step)
	}
	require.Contains(t, page.run("auth/authenticate"), `"value":"Ymx1ZQ=="`)
	page.run("cluster browser")
	add := page.commands("cluster add")
	page.shows("Added m4", sh(add))
	sh(`until cairn member list | grep -q 'm4.*false'; do kill -0 $PPID; sleep 0.1; done
		cairn cluster init prod
		until cairn status; do kill -0 $PPID; sleep 0.1; done
		cairn cluster new other --member m1=127.0.0.1`)
	require.Contains(t, sh("cd prod/clients/shop; ! cairn put k v --cert client.crt --key client.key"),
		"permission denied")
	// A restore by root leaves the files to the owner of the directory.
	require.Empty(t, sh(`mkdir data; [ $UID != 0 ] || command chown 4321 data
		cairn restore 127.0.0.1/var/lib/cairn-backup/backup-*.db --data-dir data >/dev/null
		find data ! -uid $(stat -c %u data)`))

	as := func(pair, ca string) *tls.Config {
		f := tlsfiles.Files{CA: filepath.Join(dir, "prod/ca", ca+".crt")}
		if pair != "" {
			f.Cert, f.Key = filepath.Join(dir, pair+".crt"), filepath.Join(dir, pair+".key")
		}
		c, err := f.Config()
		require.NoError(t, err)
		return c
	}
	url := func(member, port int) string { return fmt.Sprintf("https://127.0.0.%d:%d", member, port) }
	shop, peer := as("prod/clients/shop/client", "ca"), as("prod/m1/peer", "peer-ca")
	require.Nil(t, servedCertificate(url(1, port), as("", "ca")))
	require.Nil(t, servedCertificate(url(1, port), as("other/clients/root/client", "ca")))
	require.Nil(t, servedCertificate(url(1, port+1), as("prod/clients/root/client", "peer-ca")))

	var load errgroup.Group
	var calls [4]atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range calls {
		load.Go(func() error { return writeUntil(ctx, url(i+1, port), shop, &calls[i]) })
	}
	served := func() (all [][]byte) {
		for i := range calls {
			process.AwaitMore(t, "calls", calls[i].Load, 5)
			all = append(all, servedCertificate(url(i+1, port), shop),
				servedCertificate(url(i+1, port+1), peer))
		}
		return all
	}
	before := served()
	require.Contains(t, page.run("cluster renew"), "/m4/*.crt root@127.0.0.4:/etc/cairn/")
	sh("scp prod/m4/*.crt root@10.0.0.4:/etc/cairn/") // the page has three members
	for i, after := range served() {
		require.NotNil(t, before[i])
		require.NotNil(t, after)
		require.NotEqual(t, before[i], after)
	}
	stop()
	require.NoError(t, load.Wait())

	require.Regexp(t, "(?s)shop has other.*was deleted.*ops has other", sh(`rm -r prod/clients/shop
		! cairn cluster client prod shop --prefix app/less/
		cairn user delete shop
		! cairn cluster client prod shop --prefix app/
		cairn user add ops --no-password && cairn user grant-role ops root
		! cairn cluster client prod ops --prefix app/`))
	require.Contains(t, sh(`rm -r prod/clients/web
		! cairn cluster client prod web --prefix app/ --with-password`), "keeps its password")
	sh(strings.NewReplacer("m4", "m5", "10.0.0.4", "10.0.0.5", " add ", " add --spare ").
		Replace(add))
	sh(until("cairn status | grep -q 'm5 waits: it is a spare: the cluster has 4 of 4'"))
	// A fourth voter would not let the cluster tolerate more failures, so the spare waits.
	sh(until("cairn cluster remove prod m4") +
		until(". prod/admin.env; cairn status | grep -q 'the cluster has 3 of 3'"))
	require.Equal(t, "1\n", sh(`grep -h ^initial-cluster: prod/m*/cairn.yaml | uniq | wc -l`))
	require.Regexp(t, `^\S+\.1:\d+,\S+\.2:\d+,\S+\.3:\d+ \S+\.5:\d+\n$`,
		sh("echo $ETCDCTL_ENDPOINTS $CAIRN_SPARES"))
	sh("ssh root@10.0.0.5 'systemctl stop cairn'\n" +
		until("cairn doctor | grep -q 'the spare m5 has stopped'"))
	require.NotContains(t, sh("mv prod/m2 prod/m2.old; cairn cluster renew prod"), "m2.old")
}

// servedCertificate uses a new connection. It returns nil if the server refuses it.
func servedCertificate(url string, c *tls.Config) []byte {
	transport := &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}
	client := http.Client{Transport: transport, Timeout: testtime.Patience}
	resp, err := client.Get(url + "/version")
	if err != nil {
		return nil
	}
	_ = resp.Body.Close()
	return resp.TLS.PeerCertificates[0].Raw
}

// writeUntil writes with etcd's client, and makes a new handshake after each write.
func writeUntil(ctx context.Context, url string, config *tls.Config, calls *atomic.Int64) error {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	patient, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	for ; ctx.Err() == nil; calls.Add(1) {
		if _, e := c.Put(patient, "app/load", "v"); e != nil {
			err = e
		}
		if servedCertificate(url, config) == nil {
			err = fmt.Errorf("%s has refused a connection", url)
		}
	}
	return err
}

func TestALocalClusterStartsAsPrinted(t *testing.T) {
	t.Parallel()
	sh := shellIn(t, t.TempDir())
	port, err := ports.Block(2)
	require.NoError(t, err)
	out := sh(fmt.Sprintf(`cairn cluster new "it's \$a #1dir" --local --member 010=localhost:%d >steps
		eval "$(sed -n '/--config-file/s/$/ >log 2>\&1 \&/; /^  /p' steps)"
		cairn auth status
		cairn cluster add it* --member m2=127.0.0.2:%[1]d
		grep 'initial-cluster-state: existing' it*/010/cairn.yaml`, port))
	require.Contains(t, out, "Authentication Status: true")
}

func TestTheManualShowsEachCommand(t *testing.T) {
	t.Parallel()
	var manual strings.Builder
	for _, page := range pages(t) {
		if strings.HasPrefix(filepath.ToSlash(page), "../docs/guide/") {
			manual.WriteString(textOf(t, page))
		}
	}
	help := shellIn(t, t.TempDir())("cairn help")
	commands := regexp.MustCompile(`(?m)^  (cairn [a-z][\w-]*)`).FindAllStringSubmatch(help, -1)
	require.Greater(t, len(commands), 30)
	for _, m := range commands {
		if !strings.Contains(manual.String(), m[1]) {
			t.Errorf("no page of the manual shows %q", m[1])
		}
	}
}

func TestHelpNamesTheTypedCommand(t *testing.T) {
	t.Parallel()
	sh := shellIn(t, t.TempDir())
	listed := regexp.MustCompile(`(?m)^  cairn((?: [a-z][\w-]*)+)`)
	more := "\n  cairn ctl2 user add\n  cairn utl hashkv\n  cairn snapshot restore" +
		"\n  cairn ctl snapshot status"
	// One line of the list has only one space before its description.
	all := listed.FindAllString(strings.ReplaceAll(sh("cairn help"), "start ", "start  ")+more, -1)
	require.Greater(t, len(all), 30)
	for _, command := range all {
		command = strings.TrimSpace(command)
		help := sh(command + " --help")
		require.Regexp(t, `(?i)usage(:| of)\s+`+command, help)
		require.NotRegexp(t, "(?m)(^ *|[\"`'])etcd[cu]tl ", help, command)
	}
}
