package mixed

import (
	"bufio"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
)

var (
	stepOfMigration = regexp.MustCompile(`^Step \d of \d: (.*)$`)
	memberInStep    = regexp.MustCompile(`(\S+) \(`)
	newcomer        = regexp.MustCompile(`^(\S+) takes the place of (\S+)\.`)
)

// TestMigrateCluster does what `cairn migrate cluster` says, while clients write. The command is
// stopped and run again in the middle.
func TestMigrateCluster(t *testing.T) {
	for _, version := range []string{"3.4", "3.6"} {
		t.Run(version, func(t *testing.T) {
			process.NeedMatrix(t)
			etcd, err := process.BuildEtcd(version)
			check(t, err)
			x := begin(t, nil, fewEntries, etcd, etcd, etcd)
			l := startLoad(t, "load", addresses(x.members))
			steps := 0
			for round := 0; ; round++ {
				out, end := x.migrate()
				for line := out(); line != io.EOF.Error(); line = out() {
					m := stepOfMigration.FindStringSubmatch(line)
					if m == nil {
						continue
					}
					steps++
					if steps == 2 && round == 0 {
						break // somebody presses Ctrl-C
					}
					var which []int
					for _, name := range memberInStep.FindAllStringSubmatch(m[1], -1) {
						which = append(which, x.named(name[1]))
					}
					x.takeOver(which...)
				}
				if text := end(); strings.Contains(text, "All members run cairn.") {
					break
				} else if round > 0 {
					t.Fatal(text)
				}
			}
			if want := map[string]int{"3.4": 1, "3.6": 4}[version]; steps != want {
				t.Errorf("%d steps, not %d", steps, want)
			}
			l.finish(x)
			x.agree()
		})
	}
}

// TestMigrateClusterToNewMachines replaces three etcds by new members, as the command says.
func TestMigrateClusterToNewMachines(t *testing.T) {
	x := start(t, etcdProgram, etcdProgram, etcdProgram)
	l := startLoad(t, "load", addresses(x.members))
	next := map[string]*process.Server{}
	var args []string
	for _, name := range []string{"n1", "n2", "n3"} {
		m, err := process.Joining(cairnProgram, filepath.Join(t.TempDir(), name), name, nil)
		check(t, err)
		m.Args = append(m.Args, "--advertise-client-urls", "http://"+m.Addr)
		next[name] = m
		args = append(args, "--new", name+"="+m.PeerURL())
	}
	out, end := x.migrate(args...)
	comes, goes := "", ""
	for line := out(); line != io.EOF.Error(); line = out() {
		if m := newcomer.FindStringSubmatch(line); m != nil {
			comes, goes = m[1], m[2]
		}
		switch {
		case strings.HasPrefix(line, "Waiting for member"):
			m := next[comes]
			m.Joins(x.members)
			check(t, m.Spawn())
			t.Cleanup(func() { _ = m.Kill() })
			x.members = append(x.members, m)
			x.connect(m)
			l.use(addresses(x.members))
		case strings.HasPrefix(line, "Stop the etcd of "+goes):
			i := x.named(goes)
			check(t, x.members[i].Stop())
			x.members, x.conns = slices.Delete(x.members, i, i+1), slices.Delete(x.conns, i, i+1)
			x.ids = slices.Delete(x.ids, i, i+1)
			l.use(addresses(x.members))
		}
	}
	if text := end(); !strings.Contains(text, "All members run cairn.") {
		t.Fatal(text)
	}
	l.finish(x)
	x.agree()
}

// migrate runs `cairn migrate cluster`. line returns the next line of its output, and "EOF" behind
// the last one. end stops the command and returns the whole output.
func (x *mix) migrate(args ...string) (line func() string, end func() string) {
	x.t.Helper()
	cmd := exec.Command(cairnProgram.Path,
		append([]string{"migrate", "cluster", "--endpoints",
			strings.Join(addresses(x.members), ",")}, args...)...)
	r, w := io.Pipe()
	cmd.Stdout, cmd.Stderr = w, w
	check(x.t, cmd.Start())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait()
		w.Close()
	}()
	x.t.Cleanup(func() { _ = cmd.Process.Kill() })
	lines, text := bufio.NewScanner(r), ""
	line = func() string {
		if !lines.Scan() {
			return io.EOF.Error()
		}
		text += lines.Text() + "\n"
		return lines.Text()
	}
	end = func() string {
		_ = cmd.Process.Kill()
		r.Close()
		<-done
		return text
	}
	return line, end
}

// named returns the index of a member.
func (x *mix) named(name string) int {
	for i, m := range x.members {
		if m.Name() == name {
			return i
		}
	}
	x.t.Fatalf("there is no member %q", name)
	return 0
}
