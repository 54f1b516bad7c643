//go:build e2e && linux

package network

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var allFailures = flag.Bool("doctor.all", false, "run all rows of TestDoctor, not only cheap ones")

// failure is a row of TestDoctor.
type failure struct {
	name   string
	cheap  bool   // it needs no root, and few seconds
	code   string // of the one finding
	severe bool
	what   string // a pattern for "WHERE: WHAT"
	advice string // a pattern for the part of the advice that the row follows
	// cause starts a cluster and breaks it. It returns the steps of the advice that are no
	// commands, or nil. The test runs the commands itself.
	cause func(p *patient) (follow func())
}

// Each failure gives one finding. After its advice, nothing is wrong, and all members write.
func TestDoctor(t *testing.T) {
	for _, row := range slices.Concat(storageFailures, memberFailures, accessFailures) {
		if !row.cheap && !*allFailures {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			p := &patient{t: t}
			follow := row.cause(p)
			f := p.awaitFinding(row)
			t.Logf("%s: %s\n%s\n%s", f.Where, f.What, f.Advice, strings.Join(f.Commands, "\n"))
			for _, command := range f.Commands {
				p.paste(command)
			}
			if follow != nil {
				follow()
			}
			p.awaitHealth(row)
		})
	}
}

// The text for people has the commands, too. A Unix socket is an endpoint like any other.
func TestDoctorPrintsCommands(t *testing.T) {
	t.Parallel()
	p := &patient{t: t, endpoints: "unix://" + filepath.Join(t.TempDir(), "s")}
	m := p.plan(1)
	m.Start("--initial-cluster", p.Initial(), "--listen-client-urls", m.URL()+","+p.endpoints)
	p.do("member", "add", "b", "--learner", "--peer-urls", "http://"+process.FreeAddr(t))
	out, err := p.cairn("doctor")
	require.Regexp(t, `(?m)^ +cairn member remove \w+ --endpoints unix:`, out, "%v", err)
}

// patient is a cluster, and the way in which its operator reaches it.
type patient struct {
	*process.Group
	t         *testing.T
	endpoints string   // if empty, that of the first member
	flags     []string // of each command
	typed     string   // the standard input of commands
}

// plan makes the members a, b and so on, on loopback. It starts nothing.
func (p *patient) plan(n int, flags ...string) (last *process.Member) {
	p.Group = &process.Group{T: p.t}
	for i := range n {
		last = process.NewMember(p.t, string(rune('a'+i)), slices.Clone(flags)...)
		last.Flags = append(last.Flags, "--bcrypt-cost=4") // else a busy machine needs seconds
		p.Members = append(p.Members, last)
	}
	return last
}

func (p *patient) start(n int, flags ...string) (last *process.Member) {
	last = p.plan(n, flags...)
	p.Start()
	p.awaitHealth(failure{})
	return last
}

// inLab starts three members on machines of their own.
func (p *patient) inLab(own onDisk) (s *scene, last *process.Member) {
	s = stage(p.t, own, "--cluster-secret-file", p.newSecret())
	p.Group = s.Group
	return s, s.Members[2]
}

func (p *patient) newSecret() string {
	file := filepath.Join(p.t.TempDir(), "secret")
	require.NoError(p.t, exec.Command(process.Binary, "secret", "new", file).Run())
	return file
}

// restart stops all members, and starts them with more flags.
func (p *patient) restart(flags ...string) {
	for _, m := range p.Members {
		m.Stop()
		m.Launch(flags...)
	}
}

// execute runs a program on the operator's computer. Its error has the standard error.
func (p *patient) execute(program string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(testtime.Context(p.t), program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(p.typed), &stdout, &stderr
	cmd.Env = []string{} // no proxy, and no settings of whoever runs the test
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s", args, err, &stderr)
	}
	return stdout.String(), err
}

func (p *patient) cairnAt(endpoints string, args ...string) (string, error) {
	return p.execute(process.Binary,
		slices.Concat(args, p.flags, []string{"--endpoints", endpoints})...)
}

func (p *patient) cairn(args ...string) (string, error) {
	return p.cairnAt(cmp.Or(p.endpoints, p.Members[0].URL()), args...)
}

func (p *patient) await(check func(c require.TestingT)) {
	p.t.Helper()
	testtime.UntilNoError(p.t, "the expected result", testtime.Assertions(check))
}

// do repeats a command until it succeeds: a young cluster refuses changes of its members.
func (p *patient) do(args ...string) {
	p.t.Helper()
	p.await(func(c require.TestingT) {
		_, err := p.cairn(args...)
		require.NoError(c, err)
	})
}

// paste gives a command of a finding to a shell, and adds nothing.
func (p *patient) paste(command string) {
	require.NotContains(p.t, command, rootPassword)
	p.await(func(c require.TestingT) {
		_, err := p.execute("sh", "-c", `cairn() { "$0" "$@"; }; `+command, process.Binary)
		require.NoError(c, err)
	})
}

// printedFinding has the commands as the text that a person pastes.
type printedFinding struct {
	doctor.Finding
	Commands []string `json:"commands"`
}

// findings runs the doctor. A busy machine really has slow disks and round trips, so those
// findings count only for the member that a row has slowed down.
func (p *patient) findings(c require.TestingT, row failure) ([]printedFinding, error) {
	out, err := p.cairn("doctor", "-w", "json")
	var all struct{ Findings []printedFinding }
	require.NoError(c, json.Unmarshal([]byte(out), &all), "%v", err)
	return slices.DeleteFunc(all.Findings, func(f printedFinding) bool {
		return slices.Contains([]string{"slow-disk", "uneasy-disk", "far-member"}, f.Code) &&
			(f.Code != row.code || !regexp.MustCompile(row.what).MatchString(f.Where+": "+f.What))
	}), err
}

// awaitFinding waits, because members need some seconds to notice a silent failure. The finding
// must then stay, while the effects of the failure appear.
func (p *patient) awaitFinding(row failure) (f printedFinding) {
	looks, same := 2, 0
	if *allFailures {
		looks = 4
	}
	p.await(func(c require.TestingT) {
		before := same
		same = 0
		found, err := p.findings(c, row)
		require.Len(c, found, 1)
		f = found[0]
		require.Equal(c, row.code, f.Code, f)
		require.Equal(c, row.severe, f.Severe, f)
		require.Regexp(c, row.what, f.Where+": "+f.What)
		require.Regexp(c, row.advice, f.Advice)
		if f.Severe || f.Values["error"] != "" && f.Member == "" {
			require.ErrorContains(c, err, "exit status 1")
		}
		same = before + 1
		require.Equal(c, looks, same, "the finding does not stay")
	})
	return f
}

func (p *patient) awaitHealth(row failure) {
	p.await(func(c require.TestingT) {
		for _, m := range p.Members {
			_, err := p.cairnAt(m.URL(), "put", "healthy", "yes")
			require.NoError(c, err)
		}
		found, _ := p.findings(c, row)
		require.Empty(c, found)
	})
}

func (p *patient) copyFile(from, to string) {
	b, err := os.ReadFile(from)
	require.NoError(p.t, err)
	require.NoError(p.t, os.WriteFile(to+".new", b, 0o600))
	require.NoError(p.t, os.Rename(to+".new", to))
}
