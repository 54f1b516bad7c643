//go:build e2e

package release

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// run returns what the program prints, whatever its exit code is.
func (s *survey) run(line string, env ...string) string {
	ctx := testtime.Context(s.t)
	cmd := exec.CommandContext(ctx, process.Binary, strings.Fields(line)...)
	cmd.Dir = s.t.TempDir()
	cmd.Env = append([]string{"ETCDCTL_ENDPOINTS=" + s.group.Members[0].URL()}, env...)
	out, err := cmd.CombinedOutput()
	require.NotNil(s.t, cmd.ProcessState, err)
	require.NoError(s.t, ctx.Err(), line)
	return string(out)
}

var (
	topCommand  = regexp.MustCompile(`(?m)^  cairn ([a-z][\w-]*)`)
	commandList = regexp.MustCompile(`(?im)^\S*[^\n]*commands:\n(?:[ \t]+.*\n)+`)
	commandRow  = regexp.MustCompile(`(?m)^[ \t]+([a-z][\w-]*)`)
)

// unlisted are the commands that no list in a help text has.
var unlisted = []string{"etcdctl", "etcdutl", "start", "version", "completion", "config check",
	"secret new", "migrate cluster", "ctl snapshot restore", "ctl snapshot status"}

func (s *survey) commands() {
	s.flags("", s.run("help all"))
	s.flags("ctl", s.run("ctl options"))
	if s.run("--version") == s.run("version") {
		s.found.add("flag --version")
	}
	queue := slices.Concat(unlisted, s.want.of("command"))
	for _, m := range topCommand.FindAllStringSubmatch(s.run("help"), -1) {
		queue = append(queue, m[1])
	}
	const nonsense = "no-such-command"
	seen, unknown := facts{}, map[string]string{}
	for ; len(queue) > 0; queue = queue[1:] {
		command := queue[0]
		at := strings.LastIndex(command, " ") + 1
		parent, name := command[:at], command[at:]
		if seen[command] || name == "help" {
			continue
		}
		seen[command] = true
		// Asked for help on an unknown command, some parents print their own, and succeed.
		if unknown[parent] == "" {
			unknown[parent] = s.run(parent + nonsense + " --help")
		}
		help := s.run(command + " --help")
		first, _, _ := strings.Cut(unknown[parent], "\n")
		refused := strings.Contains(first, nonsense) &&
			strings.HasPrefix(help, strings.ReplaceAll(first, nonsense, name))
		if refused || help == unknown[parent] && !strings.Contains(first, "cairn "+command+" ") {
			continue
		}
		s.found.add("command", command)
		if slices.Contains([]string{"etcdctl", "etcdutl", "start"}, command) {
			continue // other names of ctl, utl and the server
		}
		s.flags(command, help)
		lists := strings.Join(commandList.FindAllString(help, -1), "")
		for _, m := range commandRow.FindAllStringSubmatch(lists, -1) {
			queue = append(queue, command+" "+m[1])
			if command == "ctl" { // "cairn put" is "cairn ctl put"
				queue = append(queue, m[1])
			}
		}
	}
}

var (
	// flagRow matches the names at the start of a row, in each of the four styles of help. Lines
	// with a deeper indent continue a description.
	flagRow = regexp.MustCompile(
		`(?m)^ {1,6}((?:--?[a-zA-Z][\w.-]*(?: \w+,|,)? ?)+)(.*(?:\n    \t.*)?)`)
	flagName    = regexp.MustCompile(`--?([a-zA-Z][\w.-]*)`)
	flagType    = regexp.MustCompile(`^(u?int\d*|float\d*|duration|size|strings?|stringArray)\s`)
	flagDefault = regexp.MustCompile(`\(default:? (.*)\)$`)
)

func (s *survey) flags(command, help string) {
	for _, row := range flagRow.FindAllStringSubmatch(help, -1) {
		for _, m := range flagName.FindAllStringSubmatch(row[1], -1) {
			name := "--" + m[1]
			if len(m[1]) == 1 {
				name = m[0]
			}
			if name == "--help" || name == "-h" {
				continue
			}
			s.found.add("flag", command, name)
			if kind := flagType.FindStringSubmatch(row[2]); kind != nil {
				s.found.add("type", command, name, kind[1])
			}
			if value := flagDefault.FindStringSubmatch(row[2]); value != nil {
				s.found.add("default", command, name, strings.Trim(value[1], `"`))
			}
		}
	}
}

func variableOf(prefix, flag string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// variables finds the variable of each flag of the server and of ctl. The program shows that it
// reads one by an error that names it: about its value, or because the flag is set, too.
func (s *survey) variables() {
	// Each line has a second error, so that it starts no member and opens no connection.
	for _, p := range []struct{ command, prefix, line string }{
		{"", "ETCD_", "FLAG --election-timeout=1"},
		{"ctl ", "ETCDCTL_", "ctl get key FLAG --strict-env --write-out=none"},
	} {
		for _, flag := range s.found.of("flag") {
			name, ok := strings.CutPrefix(flag, p.command+"--")
			if !ok {
				continue
			}
			variable := variableOf(p.prefix, name)
			for _, given := range []string{"--" + name + "=0", "--" + name + "=", ""} {
				out := s.run(strings.Replace(p.line, "FLAG", given, 1), variable+"=%")
				named := strings.Contains(out, variable) || strings.Contains(out, "open %")
				if named && !strings.Contains(out, "unrecognized") {
					s.found.add("variable", variable)
					break
				}
			}
		}
	}
}
