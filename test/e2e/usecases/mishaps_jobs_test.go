//go:build e2e && linux

package usecases

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// century is a period whose end no test meets.
const century = "876000h"

func (s *scene) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(s.dir, name)) // a missing file is an empty one
	return string(text)
}

// Whatever happens to the runner, nobody else starts the command, and the result is never a guess.
func checkOncePer(s *scene) {
	job := func(ttl string) []string {
		return []string{"lock", "job", "--once-per", century, "--ttl", ttl, "--",
			"sh", "-c", "echo start >>starts; " + busyScript}
	}
	victim := s.victim(job(victimSeconds)...)
	victim.says("begun")
	require.Regexp(s.t, `^Skipped: .+ started job at .+ \(result: running\)`,
		s.output(job(bystanderSeconds)...))

	s.strike(victim, s.leasedKeys("job/", 1)[0])
	if s.mishap == noMishap {
		s.touch("finish")
	}
	require.Equal(s.t, s.mishap == noMishap, victim.exitCode() == 0, victim.out)
	s.leasedKeys("job/", 0)

	result := map[mishap]string{noMishap: "ok", processDies: "unknown",
		processStopped: "signal: terminated", keyDeleted: "the key .* was deleted"}[s.mishap]
	if result == "" {
		result = "(session expired|unknown)" // the runner may not have reached the member again
	}
	require.Regexp(s.t, `\(result: `+result+`\)`, s.output(job(bystanderSeconds)...))
	require.Regexp(s.t, `(?m)^job +\S+Z +\S+ +\S+ +`+result+`$`, s.output("locks"))
	require.Equal(s.t, "start\n", s.file("starts"))
}

// The task is done once, its first command has ended before the second, and a worker that lives
// goes on.
func checkQueueWork(s *scene) {
	s.output("queue", "add", "mails", "first")
	// Only the first attempt is busy.
	script := `cat >task; if mkdir tried 2>/dev/null; then ` + busyScript +
		`; else flock -n busy true || touch overlap; fi; echo "$(cat task)" >>done`
	work := func(ttl string) []string {
		return []string{"queue", "work", "mails", "--ttl", ttl, "--stop-timeout", "100ms", "--",
			"sh", "-c", script}
	}
	isEmpty := func() bool {
		return get(s.t, s.admin, "mails", clientv3.WithPrefix()).Count == 1 // the mark
	}
	victim := s.victim(work(victimSeconds)...)
	victim.says("begun")
	rival := s.bystander(work(bystanderSeconds)...)
	testtime.Until(s.t, "the rival's lease", func() bool { // before it, a signal would kill it
		all, err := s.admin.Leases(testtime.Context(s.t))
		return err == nil && len(all.Leases) == 2
	})
	s.strike(victim, s.leasedKeys("mails.taken/", 1)[0])
	if s.mishap == noMishap {
		s.touch("finish")
	}
	testtime.Until(s.t, "the end of the task", isEmpty)
	require.Equal(s.t, "first\n", s.file("done"))
	if !s.mishap.needsFence() {
		require.NoFileExists(s.t, filepath.Join(s.dir, "overlap"))
	}
	rival.harm("SIGTERM")
	require.Zero(s.t, rival.exitCode(), rival.out)

	if !s.mishap.is(processStopped, processDies) {
		s.output("queue", "add", "mails", "second")
		testtime.Until(s.t, "the victim's next task", func() bool {
			return isEmpty() || victim.ended()
		})
		require.Equal(s.t, "first\nsecond\n", s.file("done"), victim.out)
		victim.harm("SIGTERM")
	}
	require.Equal(s.t, s.mishap != processDies, victim.exitCode() == 0, victim.out)
}
