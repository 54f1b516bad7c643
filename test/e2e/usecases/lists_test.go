//go:build e2e && linux

package usecases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each way writes its output once without cairn, and once through a queue. The list is on the
// standard input of the script, and a worker gives it to the script task by task.
func TestAScriptGetsFromAQueueWhatItGetsFromAPipe(t *testing.T) {
	const (
		lines = `"$0" queue add mails --lines`
		loop  = `while IFS= read -r name; do printf '<%s>' "$name"; done`
	)
	for name, way := range map[string]struct{ list, add, script string }{
		"while read":   {`printf 'one\n two  words \nback\\slash\n'`, lines, loop},
		"bash mapfile": {`seq 3`, lines, `bash -c 'mapfile -t a; printf "<%s>" "${a[@]}"'`},
		"cat":          {`seq 3`, lines, `cat`},
		"tr":           {`printf 'a,b,c,' | tr , '\n'`, lines, loop},
		"grep":         {`printf 'a\n\xe4\n'`, lines, `grep -a .`},
		"xargs":        {`printf 'a b\n"c d"\n'`, lines, `xargs printf '<%s>'`},
		"xargs -I":     {`printf 'a b\nc\n'`, lines, `xargs -I{} printf '<%s>' {}`},
		"xargs -d":     {`printf "it's\n-n\n"`, lines, `xargs -d '\n' printf '<%s>'`},
		"find":         {`find files -name '*.txt' | sort`, lines, `xargs -d '\n' cat`},
		"echo":         {`echo one`, `"$0" queue add mails`, loop},
		"arguments":    {`seq 3`, `xargs -n 1 "$0" queue add mails`, loop},
		"find -print0": {`find files -name 'line*' -print0`,
			`xargs -0 -r -n 1 "$0" queue add mails --`, `cat "$(tr -d '\0')"`},
		"find -print0, one task": {`find files -type f -print0 | sort -z`, `"$0" queue add mails`,
			`xargs -0 cat`},
	} {
		t.Run(name, func(t *testing.T) {
			s := sceneWithFiles(t)
			job := filepath.Join(s.dir, "job.sh")
			require.NoError(t, os.WriteFile(job, []byte(way.script), 0o600))
			s.succeeds(fmt.Sprintf(`%[1]s | sh job.sh >direct && %[1]s | %[2]s`, way.list, way.add))
			s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
				"sh job.sh >>queued")
			s.awaitEmptyQueue("mails")
			require.NotEmpty(t, s.file("direct"))
			require.Equal(t, s.file("direct"), s.file("queued"))
		})
	}
}

func sceneWithFiles(t *testing.T) *scene {
	s := sceneWithSettings(t)
	require.NoError(t, os.Mkdir(filepath.Join(s.dir, "files"), 0o700))
	for _, name := range []string{"a b.txt", "it's.txt", "line\nfeed"} {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "files", name), []byte(name), 0o600))
	}
	return s
}

func (s *scene) succeeds(script string) {
	s.t.Helper()
	c := s.shell(script)
	require.Zero(s.t, c.exitCode(), c.out)
}

func TestARefusedListNamesAWayThatWorks(t *testing.T) {
	s := sceneWithFiles(t)
	refusal := func(list, before, after string) string {
		c := s.shell(list + ` | "$0" queue add mails --lines`)
		require.Equal(t, 1, c.exitCode(), c.out)
		_, way, _ := strings.Cut(c.out.String(), before)
		way, _, _ = strings.Cut(way, after)
		return strings.NewReplacer("cairn", `"$0"`, "NAME", "mails").Replace(way)
	}
	const names, oldMac = "find files -type f -print0", `printf 'a\rb\r'`
	xargs, tr := refusal(names, "use: ", ". Save"), refusal(oldMac, "through: ", "\n")
	require.Empty(t, s.tasksLeft())
	s.succeeds(names + " | " + xargs)
	s.succeeds(oldMac + " | " + tr + ` | "$0" queue add mails --lines`)
	want := []string{"files/a b.txt", "files/it's.txt", "files/line\nfeed", "a", "b"}
	require.ElementsMatch(t, want, s.tasksLeft())
}
