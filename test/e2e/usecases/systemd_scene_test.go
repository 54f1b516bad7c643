//go:build e2e && linux

package usecases

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// bootScript starts the systemd of a user as process 1's child. It sees only its own cgroup, and
// has its own /run. The instance of a user changes nothing of the system.
const bootScript = `set -e
mount -t tmpfs run /run
mkdir -p /run/systemd/system /run/user/0
mount -t tmpfs hidden /sys/fs/cgroup
mount -t cgroup2 own /sys/fs/cgroup
/lib/systemd/systemd --user --log-target=console
exit`

// systemd is a real one, in namespaces of its own. It ends with the test.
type systemd struct {
	*scene
	process   *command
	units     string // the folder
	hasMemory bool   // it can limit the memory of a unit, and learns of a kill
	count     atomic.Int32
}

func bootSystemd(s *scene) *systemd {
	t := s.t
	if os.Geteuid() != 0 {
		t.Skip("only root can give systemd a cgroup and namespaces")
	}
	group := newCgroup(t)
	controllers, err := os.ReadFile(filepath.Join(group, "cgroup.controllers"))
	require.NoError(t, err)

	d := &systemd{scene: s, units: t.TempDir(), hasMemory: bytes.Contains(controllers,
		[]byte("memory"))}
	for _, name := range []string{"default.target", "basic.target", "shutdown.target"} {
		require.NoError(t, os.WriteFile(filepath.Join(d.units, name), []byte("[Unit]\n"), 0o600))
	}
	// unshare stays outside of the cgroup. systemd could not move it, and so could limit no unit.
	cmd := exec.Command("unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
		`echo 0 >"$0/cgroup.procs" && exec unshare --cgroup sh -c "$1"`, group, bootScript)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "XDG_RUNTIME_DIR=/run/user/0",
		"SYSTEMD_UNIT_PATH=" + d.units, "SYSTEMD_GENERATOR_PATH=" + t.TempDir(),
		"SYSTEMD_ENVIRONMENT_GENERATOR_PATH=" + t.TempDir(), "ETCDCTL_ENDPOINTS=" + s.member.Client}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	d.process = startJob(t, cmd)
	testtime.UntilNoError(t, "systemd", func() error {
		require.False(t, d.process.ended(), d.process.out)
		_, err := d.control("show", "--property=Version")
		return err
	})
	return d
}

func newCgroup(t *testing.T) string {
	root, err := exec.Command("findmnt", "-fno", "TARGET", "-t", "cgroup2").Output()
	require.NoError(t, err, "this machine has no cgroup2")
	group := filepath.Join(strings.TrimSpace(string(root)), "cairn-test-"+rand.Text())
	require.NoError(t, os.Mkdir(group, 0o755))
	t.Cleanup(func() {
		testtime.UntilNoError(t, "the end of the cgroup", func() error {
			return exec.Command("find", group, "-depth", "-type", "d", "-delete").Run()
		})
	})
	return group
}

// control runs systemctl.
func (d *systemd) control(args ...string) (string, error) {
	namespaces := fmt.Sprintf("/proc/%d/ns/", d.process.Process.Pid)
	own, _ := os.Readlink("/proc/self/ns/pid")
	if theirs, _ := os.Readlink(namespaces + "pid_for_children"); theirs == own || theirs == "" {
		return "", os.ErrNotExist // it would reach the systemd of this machine
	}
	cmd := exec.Command("nsenter", slices.Concat([]string{"--mount=" + namespaces + "mnt",
		"--pid=" + namespaces + "pid_for_children", "sh", "-c",
		`test -e /run/systemd/system -a "$(cat /proc/1/comm)" = sh && exec systemctl --user "$@"`,
		"sh"}, args)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "XDG_RUNTIME_DIR=/run/user/0"}
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// unit is a service with a folder of its own. It runs testdata/programs/notifier.py.
type unit struct {
	*scene
	systemd *systemd
	name    string // also of its settings, its service, its lock and its queue
	wrapper string
}

// newUnit prepares a unit. Its program does the steps of its file "plan".
func (d *systemd) newUnit(t *testing.T, wrapper string) *unit {
	u := &unit{scene: &scene{t: t, member: d.member, admin: d.admin, dir: t.TempDir()},
		systemd: d, name: fmt.Sprint("unit", d.count.Add(1)), wrapper: wrapper}
	u.output("put", u.name+"-config/color", "blue")
	t.Cleanup(func() {
		_, _ = d.control("kill", "--signal=KILL", u.name) // it may have ended
		if t.Failed() {
			t.Log(u.file("log"), u.show("ActiveState"), " ", u.show("Result"))
		}
	})
	return u
}

// start does not wait. settings are lines of the section Service.
func (u *unit) start(plan string, settings ...string) {
	u.write("plan", plan)
	program, err := filepath.Abs("testdata/programs/notifier.py")
	require.NoError(u.t, err)
	u.startLine("python3 -S "+program, settings...)
}

func (u *unit) startLine(line string, settings ...string) {
	addr := process.FreeAddr(u.t)
	if u.wrapper != "alone" {
		line = process.Binary + " " + strings.NewReplacer("NAME", u.name, "CAIRN", process.Binary,
			"ADDR", addr, "config", u.name+"-config").
			Replace(unitWrappers[u.wrapper]) + " -- " + line
	}
	lines := slices.Concat([]string{"[Service]", "ExecStart=" + line, "KillMode=mixed",
		"WorkingDirectory=" + u.dir, "Environment=XDG_STATE_HOME=" + u.dir, "LimitCORE=0",
		"StandardOutput=append:" + filepath.Join(u.dir, "log"), "TimeoutSec=1h",
		"Environment=ADDR=" + addr}, settings)
	require.NoError(u.t, os.WriteFile(filepath.Join(u.systemd.units, u.name+".service"),
		[]byte(strings.Join(lines, "\n")+"\n"), 0o644))
	u.control("start", "--no-block")
}

func (u *unit) control(args ...string) string {
	out, err := u.systemd.control(append(args, u.name)...)
	require.NoError(u.t, err, out)
	return out
}

func (u *unit) show(property string) string {
	time.Sleep(200 * time.Millisecond) // real time: the polls of many units would fill the machine
	return u.control("show", "--value", "--property="+property)
}

func (u *unit) becomes(state string) {
	u.t.Helper()
	testtime.Until(u.t, "the state "+state, func() bool {
		now := u.show("ActiveState")
		require.True(u.t, now != "failed" || state == now, "the unit has failed")
		return now == state
	})
}

func (u *unit) endsWith(result string) {
	u.t.Helper()
	testtime.Until(u.t, "the end of the unit", func() bool {
		return slices.Contains([]string{"failed", "inactive"}, u.show("ActiveState"))
	})
	require.Equal(u.t, result, u.show("Result"))
}

func (u *unit) logs(text string) {
	u.t.Helper()
	u.logsTimes(text, 1)
}

func (u *unit) logsTimes(text string, times int) {
	u.t.Helper()
	testtime.Until(u.t, "the line "+text, func() bool {
		return strings.Count(u.file("log"), text) >= times
	})
}
