//go:build e2e && linux

package usecases

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADeletedClaimEndsTheProgramAndKeepsTheTask(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(1)
	worker := s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`echo "attempt $CAIRN_TASK_ATTEMPT"; exec sleep 3600`)
	worker.says("attempt 1")
	s.output("del", "mails.taken/0", "mails.taken/:")
	worker.says("no longer belongs to this worker")
	worker.says("attempt 2")
}

// The first task leaves a daemon. That loses a child during the second task, which then crashes.
func TestTheOrphanOfADaemonIsNotStoppedWithALaterTask(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("daemon", `touch up; until [ -e second ]; do sleep 0.05; done
		(sh -c 'until [ -e finish ] || [ ! -e up ]; do sleep 0.1; done' & echo $! >orphan)
		touch orphaned`)
	s.addNumbers(2)
	worker := s.bystander("queue", "work", "mails", "--attempts", "1", "--ttl", bystanderSeconds,
		"--", "sh", "-c", `await() { until [ -e $1 ]; do sleep 0.05; done; }
		if [ $(cat) = 1 ]; then setsid sh daemon >/dev/null 2>&1 & await up
		else touch second; await orphaned; kill -KILL $$; fi`)
	worker.says("is set aside")
	require.NoError(t, syscall.Kill(s.number("orphan"), syscall.SIGKILL), "it has lived on")
}

// The role may only read the tasks. The worker already waits for the next one when it finds that.
func TestAWorkerThatCannotStoreAnEndSaysSoAndStops(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(1)
	const grant = "role grant-permission team readwrite --prefix "
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add team", "user grant-role ann team", grant + "mails.taken/", grant + "mails.failed/",
		"role grant-permission team read --prefix mails/", "auth enable"} {
		s.output(strings.Fields(line)...)
	}
	worker := s.bystander("queue", "work", "mails", "--user=ann:a", "--ttl", bystanderSeconds,
		"--", "true")
	require.NotZero(t, worker.exitCode(), worker.out)
	require.Contains(t, worker.out.String(), "its end may not be stored")
}
