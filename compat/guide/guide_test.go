//go:build linux

package guide

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/testtime"
)

// machines plays the machines a, b and c by folders. $M names the one for systemctl.
const machines = `
set -e
trap 'code=$?; [ $code = 0 ] || tail -n 20 move ?/log; exit $code' EXIT
await() { until eval "$1"; do sleep 0.1; done >/dev/null 2>&1; }
systemctl() {
  if [ $1 = stop ]; then kill $(<$M/pid); wait $(<$M/pid) || true; return; fi
  ip=10.0.0.$(tr abc 123 <<<$M)
  $M/bin/etcd --name $M --data-dir $M/etcd \
    --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380 \
    --listen-peer-urls http://$ip:2380 --initial-advertise-peer-urls http://$ip:2380 \
    --listen-client-urls http://$ip:2379 --advertise-client-urls http://$ip:2379 >$M/log 2>&1 &
  echo $! >$M/pid
}
cp() { ln -s "$PWD/$1" "$2"; }
ln -s "$2" cairn
PATH=$PWD:$PATH
for M in a b c; do mkdir -p $M/bin; ln -s "$1" $M/bin/etcd; systemctl start etcd; done
await 'cairn endpoint health --cluster --endpoints 10.0.0.1:2379'
cairn put app/color blue --endpoints 10.0.0.1:2379 --command-timeout 1m
`

// steps takes the blocks of commands of both pages, in their order.
const steps = `
%s
{ %s} >check
{ %s} >move 2>&1 &
moving=$!
for step in 1 2 3; do
  await "grep '^Step $step of 3' move || ! kill -0 $moving"
  M=$(sed -n "s/^Step $step of 3: \(.\).*/\1/p" move)
  %s
done
wait $moving
{ %s} >finish
for M in a b c; do systemctl stop etcd; done
for M in a b c; do { %s} >export; done
for M in a b c; do
  mv $M/bin/etcd.old $M/bin/etcd; rm -r $M/etcd; mv $M/etcd-new $M/etcd; systemctl start etcd
done
await 'cairn get app/color --endpoints 10.0.0.1:2379 | grep blue'
`

const (
	guidePage    = "../../docs/guide/from-etcd.md"
	trialSection = "## Try cairn beside your etcd"
)

func TestMoveFromEtcdAndBack(t *testing.T) {
	etcd, cairn, err := process.Build()
	must(t, err)
	var commands []any
	var shown []manual.Block
	_, blocks, err := manual.Split(guidePage, trialSection)
	must(t, err)
	for _, b := range blocks {
		if b.Language == "sh" {
			commands = append(commands, b.Text)
		} else {
			shown = append(shown, b)
		}
	}
	outputs := []string{"check", "move", "move", "finish", "export"}
	if len(commands) != strings.Count(steps, "%s") || len(shown) != len(outputs) {
		t.Fatalf("the page has %d commands and %d outputs", len(commands), len(shown))
	}
	port, err := ports.Block(2)
	must(t, err)
	script := strings.NewReplacer("10.0.0.", "127.0.0.", "/usr/local/", "$M/", "/var/lib/", "$M/",
		":2379", fmt.Sprint(":", port), ":2380", fmt.Sprint(":", port+1),
	).Replace(machines + fmt.Sprintf(steps, commands...))
	dir := run(t, script, etcd.Path, cairn.Path)

	// The order of the members depends on which one leads.
	member := regexp.MustCompile(`\b[abc]\b|http://`)
	anonymous := func(s string) string { return member.ReplaceAllString(s, "") }
	for i, b := range shown {
		out, err := os.ReadFile(filepath.Join(dir, outputs[i]))
		must(t, err)
		b.Text = anonymous(b.Text)
		must(t, b.Check(anonymous(strings.ReplaceAll(string(out), " c/", " /var/lib/"))))
	}
}

// run runs a script in a new directory, and returns that. What it starts ends with the test.
func run(t *testing.T, script string, args ...string) (dir string) {
	ctx := testtime.Context(t)
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-c", script, "bash"}, args...)...)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	out, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cmd.Dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
