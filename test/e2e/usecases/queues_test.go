//go:build e2e && linux

package usecases

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

func (s *scene) awaitEmptyQueue(name string) {
	testtime.Until(s.t, "an empty queue", func() bool {
		return strings.Contains(s.output("queue", "list", name), "has no tasks")
	})
}

func TestAPausedQueueWithThePermissionsOfTheManual(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	const grant = "role grant-permission team readwrite --prefix "
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add team", "user grant-role ann team", grant + "mails/", grant + "mails.taken/",
		grant + "mails.failed/", "auth enable"} {
		s.output(strings.Fields(line)...)
	}
	asAnn := func(line string) string {
		return s.output(strings.Fields("queue " + line + " --user=ann:a")...)
	}
	require.Equal(t, "The queue mails is paused.\n", asAnn("pause mails"))
	require.Equal(t, "The queue mails is paused already.\n", asAnn("pause mails"))
	worker := s.bystander("queue", "work", "mails", "--user=ann:a", "--attempts=2", "--ttl",
		bystanderSeconds, "--", "sh", "-c", `echo "secret $(cat)"; exit 3`)
	worker.says("The queue mails is paused")
	asAnn("add mails anna")
	require.Regexp(t, `waiting +0 +\d+[sm] +- +- +anna\n1 task: 1 waiting\. .*\n.* is paused`,
		asAnn("list mails"))
	require.Contains(t, asAnn("list mails -w json"), `"queue_paused":true`)

	require.Equal(t, "The queue mails is resumed.\n", asAnn("resume mails"))
	worker.says("is set aside after 2 attempts")
	require.Equal(t, 1, strings.Count(worker.out.String(), "is paused"))
	require.Equal(t, "The queue mails was not paused.\n", asAnn("resume mails"))
	require.Contains(t, asAnn("list mails -w json"), `"last_failure":{"cause":"exit status 3"`)
	require.NotContains(t, s.output("get", "mails", "--prefix", "--user=root:r"), "secret")
	asAnn("pause mails")
	asAnn("retry mails --all")
}

func TestTheListShowsWhoHasATaskAndWhyItHasFailed(t *testing.T) {
	t.Parallel()
	machine, err := os.Hostname()
	require.NoError(t, err)
	machine = regexp.QuoteMeta(machine)
	s := newScene(t, noMishap)
	s.output("queue", "add", "mails", "anna")
	worker := s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`[ $CAIRN_TASK_ATTEMPT = 1 ] && kill -KILL $$; `+busyScript)
	worker.says("begun")
	s.output("queue", "pause", "mails")
	listed := s.output("queue", "list", "mails")
	require.Regexp(t, `taken +2 +\d+[sm] +`+machine+` for \d+[sm] +signal: killed on `+machine+
		` +anna\n`, listed)
	require.Equal(t, "The queue mails is resumed.\n", s.runPrinted(listed))
	s.touch("finish")
	s.awaitEmptyQueue("mails")
}
