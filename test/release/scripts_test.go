//go:build e2e

package release

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// script runs lines of sh against a member of its own, and notes what docs/stability.md promises to
// scripts. It expects no result: a record has what the newest release has done.
type script struct {
	*survey
	dir     string
	environ []string
}

func (s *survey) scripts() {
	member, dir := process.StartSingle(s.t), s.t.TempDir()
	require.NoError(s.t, os.Symlink(process.Binary, filepath.Join(dir, "cairn")))
	require.NoError(s.t, os.Symlink(process.Binary, filepath.Join(dir, "etcdctl")))
	patience := testtime.Patience.String()
	sh := &script{s, dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir,
		"ETCDCTL_ENDPOINTS=" + member.Client, "ETCDCTL_COMMAND_TIMEOUT=" + patience,
		"ETCDCTL_DIAL_TIMEOUT=" + patience, "MEMBER=" + member.Client,
		"NOBODY=" + process.FreeAddr(s.t)}}
	sh.exitCodes()
	sh.settings()
	sh.queue()
	sh.job()
	sh.service()
	sh.reports()
}

// try returns the standard output of a line, and its exit code.
func (s *script) try(line string) (string, int) {
	var out, log bytes.Buffer
	ctx := testtime.Context(s.t)
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, s.environ, &out, &log
	cmd.WaitDelay = testtime.Patience // sh may end before a command that hangs
	if err := cmd.Run(); err != nil {
		s.t.Logf("%s: %v: %s", line, err, &log)
	}
	require.NoError(s.t, ctx.Err(), line)
	return out.String(), cmd.ProcessState.ExitCode()
}

func (s *script) do(line string) string {
	out, code := s.try(line)
	require.Zero(s.t, code, line)
	return out
}

// await repeats a line until its output matches a pattern.
func (s *script) await(line, pattern string) {
	testtime.Until(s.t, line+" prints "+pattern, func() bool {
		out, _ := s.try(line)
		return regexp.MustCompile(pattern).MatchString(out)
	})
}

// start runs a command until the end of the test.
func (s *script) start(line string) *process.Server {
	return process.Background(s.t, "env", slices.Concat([]string{"-i"}, s.environ,
		[]string{"sh", "-c", "cd; exec " + line})...)
}

// exit notes the exit code of a line. what has the command, a colon, and the case.
func (s *script) exit(what, line string) {
	_, code := s.try(line)
	s.found.add("exit", what+":", fmt.Sprint(code))
}

var taskID = regexp.MustCompile(`\d{19}$`)

// keys notes the keys below a prefix that match a form of the manual.
func (s *script) keys(when, prefix, form string) {
	for key := range strings.FieldsSeq(s.do("cairn get --keys-only --prefix " + prefix)) {
		key = taskID.ReplaceAllString(key, "ID")
		if regexp.MustCompile("^(" + form + ")$").MatchString(key) {
			s.found.add("key", when+":", key)
		}
	}
}

// obeys notes that a key which a script has written or deleted shows in the output of a line.
func (s *script) obeys(what, key, line, pattern string) {
	if out, _ := s.try(line); regexp.MustCompile(pattern).MatchString(out) {
		s.found.add("key", what+":", key)
	}
}

// json notes the fields of each value that a line prints.
func (s *script) json(command, line string) {
	out, _ := s.try(line)
	for values := json.NewDecoder(strings.NewReader(out)); ; {
		var value any
		err := values.Decode(&value)
		if err == io.EOF {
			return
		}
		require.NoError(s.t, err, "%s: %s", line, out)
		s.found.addFields("json "+command+": ", value)
	}
}

// constants are the fields whose values a script compares.
var constants = regexp.MustCompile(`\.(state|kind|result|code|layout|ending)$`)

// addFields adds the path and the type of each field, such as ".services[].name string".
func (f facts) addFields(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			f.addFields(path+"."+name, field)
		}
	case []any:
		for _, element := range value {
			f.addFields(path+"[]", element)
		}
	case string:
		f.add(path, "string")
		if constants.MatchString(path) {
			f.add(path, "=", value)
		}
	case float64:
		f.add(path, "number")
	case bool:
		f.add(path, "boolean")
	}
}

func TestTheFactsOfJSON(t *testing.T) {
	var value any
	require.NoError(t, json.Unmarshal(
		[]byte(`{"a":[{"state":"taken","id":"7"},{"n":1,"lost":false}],"none":null}`), &value))
	found := facts{}
	found.addFields("json ls: ", value)
	require.Equal(t, []string{"ls: .a[].id string", "ls: .a[].lost boolean", "ls: .a[].n number",
		"ls: .a[].state = taken", "ls: .a[].state string"}, found.of("json"))
}
