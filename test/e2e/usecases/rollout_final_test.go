//go:build e2e && linux

package usecases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// These tests ask whether the word of "services --wait" holds, and whether all readers agree.

func (f *fleet) untouch(name string) { require.NoError(f.t, os.Remove(filepath.Join(f.dir, name))) }

// runAdvice runs the command at the end of a message.
func (f *fleet) runAdvice(message string) string {
	line := regexp.MustCompile(`cairn (services \S+ --retry.*)`).FindStringSubmatch(message)
	require.NotNil(f.t, line, message)
	cmd := exec.Command("sh", "-c", `"$0" `+line[1], process.Binary)
	cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+f.member.Client)
	out, err := cmd.CombinedOutput()
	require.NoError(f.t, err, "%s", out)
	return string(out)
}

func TestRolloutNeverGoesBackAfterItsEnd(t *testing.T) {
	f := newFleet(t, 3)
	endCalls := f.callSteadily(f.startNginx())
	f.put("config/color", "green")
	f.output("services", "web", "--wait")
	f.touch("poison-blue") // the old password is revoked
	endCalls()

	f.touch("poison-green") // the database is away
	for _, m := range f.machines {
		m.says("the program is not healthy")
	}
	f.untouch("poison-green")
	f.output("services", "web", "--wait", "--instances", "3")
	require.Equal(t, []int{3, 3}, []int{f.startsWith("blue"), f.startsWith("green")})
}

func TestRolloutGivesAStoppedServiceTheNewestSettings(t *testing.T) {
	f := newFleet(t, 3, quickly...)
	for _, m := range f.machines {
		m.stop(syscall.SIGTERM)
	}
	f.put("config/color", "green")
	for _, m := range f.machines {
		f.boot(m)
	}
	f.output("services", "web", "--wait", "--instances", "3")
	require.Equal(t, []int{0, 3}, []int{f.startsWith("blue"), f.startsWith("green")})
}

func TestRolloutStaysHaltedThroughAnOutageUntilARetry(t *testing.T) {
	f := newFleet(t, 3, quickly...)
	f.touch("poison-green")
	f.put("config/color", "green")
	halt := f.awaitHalt()
	require.Contains(t, halt, "was not healthy after")
	f.leasedKeys("web/", 3)

	f.touch("poison-blue")
	testtime.Until(t, "a try", func() bool { return f.startsWith("green") == 2 })
	f.untouch("poison-blue")
	f.leasedKeys("web/", 2)
	require.Equal(t, 2, f.startsWith("green"), "only one tries the failed settings")

	f.untouch("poison-green")
	require.Contains(t, f.awaitHalt(), "was not healthy after")
	require.Equal(t, "The rollout of web goes on.\n", f.runAdvice(halt))
	require.Equal(t, "The rollout of web has not halted.\n", f.runAdvice(halt))
	f.output("services", "web", "--wait")
	f.awaitColor("green", f.machines...)
}

func TestRolloutReportsRefusedSettingsToEachReader(t *testing.T) {
	f := newFleet(t, 2, quickly...)
	revision := strconv.FormatInt(f.put("config/path", "/tmp"), 10)
	f.put("other", "")
	want := "the settings of revision " + revision + " have failed at "
	require.Contains(t, f.awaitHalt(), want)
	require.Contains(t, f.output("services"), want)
	require.Contains(t, f.output("services", "-w", "json"), `"reason":"refused"`)
	if os.Getenv("ETCD_PROGRAM") == "" {
		doctor := f.bystander("doctor")
		doctor.says(want)
	}
	f.output("undo", "config/", "--revisions", revision, "--yes")
	f.output("services", "web", "--wait")
	require.Equal(t, 2, f.startsWith("blue"))
}

func TestWaitIsAGateForCode(t *testing.T) {
	f := newFleet(t, 2)
	endCalls := f.callSteadily(f.startNginx())
	m := f.machines[0]
	deploy := func(program ...string) {
		m.stop(syscall.SIGTERM)
		args := []string{"run", "--service", "web", "--addr", m.addr, "--env", "config", "--watch",
			"--"}
		require.NotZero(t, f.bystander(append(args, program...)...).exitCode())
	}
	for cause, program := range map[string][]string{
		"exit status 3":             {"sh", "-c", "exit 3"},
		"executable file not found": {"no-such-program"},
	} {
		deploy(program...)
		require.Regexp(t, "has lost 1 instance.*"+cause, f.awaitHalt("--instances", "2"))
		wait := f.bystander("services", "web", "--wait", "--instances", "2")
		f.boot(m)
		require.Zero(t, wait.exitCode(), wait.out)
		f.awaitColor("blue", m)
	}
	endCalls()
}

// The kernel kills the program for its memory, and the process manager then stops cairn.
func TestRolloutHaltsForAKillThatAStopFollows(t *testing.T) {
	f := newFleet(t, 1, quickly...)
	m := f.machines[0]
	f.put("config/color", "green")
	m.says("started with green")
	started := regexp.MustCompile(`green\. (\d+)`).FindStringSubmatch(m.out.String())
	pid, err := strconv.Atoi(started[1])
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	m.stop(syscall.SIGTERM)
	require.Contains(t, f.awaitHalt(), "signal: killed")
	f.boot(m)
	f.awaitColor("blue", m)
}

func TestWaitAndRetryTakeTheNameOfTheServiceInEachLayout(t *testing.T) {
	f := newFleet(t, 0)
	for _, layout := range []string{"kratos", "kitex", "go-micro", "traefik", "coredns",
		"go-zero"} {
		name := layout + ".example"
		f.put(name+"/port", "80") // settings may have the name, too
		wait := f.bystander("services", name, "--wait", "--instances", "1")
		wait.says("Waiting for more instances")
		f.bystander("run", "--service", name, "--layout", layout, "--addr", process.FreeAddr(t),
			"--health", "tcp://"+f.member.Client, "--env", "config", "--watch",
			"--shutdown-delay=0s", "--", "sleep", "3600")
		require.Zero(t, wait.exitCode(), wait.out)
		require.Contains(t, f.output("services", name, "--retry"), "has not halted")
	}
	require.Equal(t, 6, strings.Count(f.output("services"), " healthy "))
}

func TestALocalCopyOutlastsAChangeOfTheMembers(t *testing.T) {
	f := newFleet(t, 1, quickly...)
	m := f.machines[0]
	f.awaitCopy(m)
	f.member.Kill()
	f.cutPower(m)
	m.flags = append(m.flags, "--endpoints", process.FreeAddr(t)) // beside the old one
	f.boot(m)
	f.awaitColor("blue", m)
}
