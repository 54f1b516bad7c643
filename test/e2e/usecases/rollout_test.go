//go:build e2e && linux

package usecases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The simulation in internal/programs/rollout has the variants of these nights.

// quickly is for instances without a caller.
var quickly = []string{"--shutdown-delay", "0s"}

func (f *fleet) put(key, value string) (revision int64) {
	response, err := f.admin.Put(testtime.Context(f.t), key, value)
	require.NoError(f.t, err)
	return response.Header.Revision
}

func TestRolloutOfADeadlyChangeFailsNoCall(t *testing.T) {
	f := newFleet(t, 3)
	endCalls := f.callSteadily(f.startNginx())

	before := f.put("other", "")
	revision := f.put("config/color", "deadly")
	require.Regexp(t, fmt.Sprintf(`halted, because the settings of revision %d have failed at `+
		`127.0.0.1:\d+ on \S+: the program has ended: exit status 7`, revision), f.awaitHalt())
	f.leasedKeys("web/", 3)

	// A new machine has no copy, and the revision of the good settings is compacted.
	_, err := f.admin.Compact(testtime.Context(t), before)
	require.NoError(t, err)
	f.addMachine().says("the rollout has halted")
	f.leasedKeys("web/", 4)
	f.output("del", "web/"+f.machines[1].addr) // to register again proves nothing
	f.leasedKeys("web/", 4)

	f.put("config/color", "green")
	require.Contains(t, f.output("services", "web", "--wait"), "on 4 healthy instances")
	f.awaitColor("green", f.machines...)
	endCalls()
	require.Equal(t, []int{1, 4}, []int{f.startsWith("deadly"), f.startsWith("green")})
	require.NotRegexp(t, "blue|green|deadly", f.output("get", ".cairn/", "--prefix"))
}

func TestRolloutSurvivesAPowerCut(t *testing.T) {
	f := newFleet(t, 3)
	proxy := &machine{addr: f.startNginx()}
	f.put("config/color", "green")
	f.output("services", "web", "--wait")
	f.put("config/color", "deadly")
	f.awaitHalt()

	f.member.Kill()
	for _, m := range f.machines {
		f.cutPower(m)
		f.boot(m)
		m.says("starts with the last good settings, of revision ")
	}
	f.awaitColor("green", append(f.machines, proxy)...)
	alone := f.bystander("run", "--service", "shop", "--addr", f.machines[0].addr, "--", "sh", "-c",
		"echo begun; exec sleep 3600")
	alone.says("begun")
	plain := f.bystander("run", "--env", "config", "--command-timeout", "1s", "--", "true")
	require.NotZero(t, plain.exitCode(), "nothing would correct old settings")

	f.member.Start()
	alone.says("the instance is listed")
	require.Contains(t, f.awaitHalt(), "exit status 7")
	f.put("config/color", "red")
	f.output("services", "web", "--wait")
	f.awaitColor("red", f.machines...)
	require.Equal(t, []int{3, 0}, []int{f.startsWith("green"), f.startsWith("deadly")})
}

func TestRolloutPassesSickAndDrainedInstances(t *testing.T) {
	f := newFleet(t, 3, quickly...)
	sick, drained := f.machines[0], f.machines[1]
	f.touch("sick-" + sick.port())
	f.put("web/"+drained.addr+"/drained", "")
	sick.says("the program is not healthy")
	drained.says("the instance is drained")

	f.put("config/color", "green")
	result := f.output("services", "web", "--wait", "--instances", "2")
	require.Regexp(t, "has lost 1 instance.* "+sick.addr, result)
	require.Contains(t, result, "on 2 healthy instances")
	sick.says("started with green")
	require.Contains(t, f.awaitHalt(), "has lost 1 instance")
}

func TestRolloutSaysWhatItWaitsFor(t *testing.T) {
	f := newFleet(t, 1, quickly...)
	f.touch("poison-green")
	f.put("config/color", "green")
	wait := f.bystander("services", "web", "--wait")
	wait.says("Waiting for " + f.machines[0].addr)
	f.member.Kill()
	wait.says("The cluster does not answer")
}

func TestRolloutStopsNoProgramForSettingsThatCannotStart(t *testing.T) {
	f := newFleet(t, 1, quickly...)
	f.put("config/path", "/tmp")
	require.Contains(t, f.awaitHalt(), "would set PATH")
	for i := range 90 { // each limit on the way is passed
		f.put(fmt.Sprint("config/large", i), strings.Repeat("x", 100_000))
	}
	f.output("del", "config/path")
	f.machines[0].says("the settings are too large")
	require.Contains(t, f.awaitHalt(), "too large")
	f.addMachine().says("the instance is listed")

	f.output("del", "config/large", "--prefix")
	f.output("lock", "config/deploy", "--", "true") // no setting
	f.output("services", "web", "--wait")
	require.Equal(t, 2, f.startsWith("blue"))
}

func TestRolloutOfACanaryEndsWithItsLastKey(t *testing.T) {
	f := newFleet(t, 1, quickly...)
	canary := f.addMachine(append(quickly, "--env", "canary")...)
	canary.says(`no key is below "canary/"`)
	f.put("canary/color", "red")
	f.awaitColor("red", canary)
	f.output("del", "canary/color")
	f.awaitColor("blue", canary)
	require.Equal(t, 1, strings.Count(f.machines[0].out.String(), "started with"))
}

func TestRolloutWithUsers(t *testing.T) {
	f := newFleet(t, 0)
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add web", "user grant-role ann web", "role grant-permission web read config/ --prefix",
		"role grant-permission web readwrite web/ --prefix", "auth enable"} {
		f.output(strings.Fields(line)...)
	}
	asRoot := func(line string) {
		f.output(strings.Fields(line + " --user root:r --dial-timeout " + testtime.Patience.String())...)
	}
	patient := []string{"--dial-timeout", testtime.Patience.String(), "--user", "ann:a"}

	// Without the permission for the records, it serves, and keeps its settings.
	m := f.addMachine(append(patient, quickly...)...)
	m.says("warning: --watch will not restart the program for a change")
	m.says(`needs the permission readwrite for the prefix ".cairn/instances/web/"`)
	m.says("the instance is listed")
	asRoot("put config/color green")
	m.says("the program keeps the old ones")
	require.Contains(t, f.awaitHalt("--user", "root:r"), "because it has no record")
	asRoot("role grant-permission web readwrite .cairn/instances/web/ --prefix")
	f.awaitColor("green", m)
	f.output("services", "web", "--wait", "--user", "ann:a")

	f.member.Kill()
	f.cutPower(m)
	m.flags = append([]string{"--user", "ann:a"}, quickly...)
	f.boot(m)
	f.awaitColor("green", m)
	f.member.Start()
	m.says("the instance is listed")

	m.stop(syscall.SIGTERM)
	require.Len(t, f.copiesOf(m), 1)
	asRoot("role revoke-permission web config/ --prefix")
	m.flags = patient
	f.boot(m)
	require.NotZero(t, m.exitCode())
	m.says("permission denied")
	require.Empty(t, f.copiesOf(m))
}

func TestRolloutWithoutAServiceOrAStateDirectory(t *testing.T) {
	f := newFleet(t, 0)
	f.touch("file")
	cmd := exec.Command(process.Binary, "run", "--env", "config", "--watch", "--endpoints",
		f.member.Client, "--", "sh", "-c",
		`echo "started with $COLOR."; [ $COLOR != deadly ] || exit 7; exec sleep 3600`)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(f.dir, "file"))
	alone := &machine{command: startJob(t, cmd)}
	f.machines = append(f.machines, alone)
	alone.says("there is no local copy")

	f.put("config/color", "deadly")
	testtime.Until(t, "the way back", func() bool { return f.startsWith("blue") == 2 })
	f.put("config/color", "green")
	alone.says("started with green")
	require.Equal(t, 1, f.startsWith("deadly"))
	require.Equal(t, 1, strings.Count(alone.out.String(), "there is no local copy"))
}
