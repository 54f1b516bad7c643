//go:build e2e && linux

package usecases

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACrontabLineHasTheZoneOfCron(t *testing.T) {
	s := sceneWithSettings(t)
	const call = `TZ=America/Lima CRON_TZ=Asia/Tokyo "$0" lock job --once-per '0 3 29 2 *' -- ` +
		`sh -c 'echo ran >>runs'`
	s.succeeds(call + " && " + call)
	require.Equal(t, "ran\n", s.file("runs"))
	require.Regexp(t, `"schedule":"0 3 29 2 \*","zone":"Asia/Tokyo","period":{"from":"\d+-02-28T18:`,
		s.output("locks", "job", "-w", "json"))
	require.Contains(t, s.fails(128, "lock", "job", "--once-per", "1d", "--", "true"), "24h")
}

func TestCallsDoNotPileUpBehindARunThatHangs(t *testing.T) {
	s := sceneWithSettings(t)
	call := func(script string) *command {
		return s.bystander("lock", "job", "--once-per", "1s", "--ttl", bystanderSeconds, "--",
			"sh", "-c", script)
	}
	hanging := call(busyScript)
	hanging.says("begun")
	var waiting *command
	for range 3 {
		// The call comes in a later period than the run, so it is not skipped.
		next := s.shell(`sleep 1; exec "$0" lock job --once-per 1s --ttl ` + bystanderSeconds +
			` -- echo ran`)
		if waiting != nil {
			require.Equal(t, 75, waiting.exitCode(), waiting.out)
			require.Contains(t, s.runPrinted(strings.TrimSpace(waiting.out.String())), "running")
		}
		s.leasedKeys("job/", 2)
		waiting = next
	}
	s.touch("finish")
	require.Zero(t, waiting.exitCode(), waiting.out)
	waiting.says("ran")
}
