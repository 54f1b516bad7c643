package etcdctl2

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	seed   = flag.Uint64("seed", 1, "of the random command lines")
	random = flag.Int("n", 200, "how many random command lines")
)

// outcome is the result of a command line.
type outcome struct {
	stdout, stderr string
	code           int
}

// unlike describes the differences between two outcomes.
func (o outcome) unlike(other outcome) string {
	var b strings.Builder
	for _, part := range []struct{ name, x, y string }{
		{"stdout", o.stdout, other.stdout}, {"stderr", o.stderr, other.stderr},
		{"exit", fmt.Sprint(o.code), fmt.Sprint(other.code)},
	} {
		if part.x != part.y {
			fmt.Fprintf(&b, "    %s %q\n    %*s %q\n", part.name, part.x, len(part.name), "", part.y)
		}
	}
	return b.String()
}

// side is one of the two tools, with its own server.
type side struct {
	name   string
	tool   []string // the program and its first arguments
	server *process.Server
	dir    string // the value of $DIR in scripts
}

// line is one command line of a script.
type line struct {
	words     []string
	stdin     string
	interrupt bool // interrupt the command when it waits for an event
}

func (l line) String() string {
	s := strings.Join(l.words, " ")
	if l.stdin != "" {
		s += fmt.Sprintf(" <<< %q", l.stdin)
	}
	return s
}

func (s *side) run(t *testing.T, l line) outcome {
	ctx := testtime.Context(t)
	words := append([]string(nil), s.tool[1:]...)
	// A busy machine needs seconds to check a password.
	timeout := testtime.Patience.String()
	words = append(words, "--timeout", timeout, "--total-timeout", timeout)
	given := false
	for _, w := range l.words {
		given = given || strings.HasPrefix(w, "--endpoint") || strings.HasPrefix(w, "-C") ||
			strings.HasPrefix(w, "--peers")
	}
	if !given {
		words = append(words, "--endpoints", "http://"+s.server.Addr)
	}
	for _, w := range l.words {
		words = append(words, strings.NewReplacer("$EP", "http://"+s.server.Addr, "$ADDR",
			s.server.Addr, "$DIR", s.dir).Replace(w))
	}
	cmd := exec.CommandContext(ctx, s.tool[0], words...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "ETCDCTL_API=2"}
	cmd.Stdin = strings.NewReader(l.stdin)
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	if l.interrupt {
		s.awaitWatchers(ctx, 0)
	}
	err := cmd.Start()
	if err == nil && l.interrupt {
		go func() {
			s.awaitWatchers(ctx, 1)
			_ = cmd.Process.Signal(syscall.SIGINT)
		}()
	}
	if err == nil {
		err = cmd.Wait()
	}
	if ctx.Err() != nil {
		t.Errorf("%s: %s does not end", s.name, l)
	} else if _, ok := err.(*exec.ExitError); err != nil && !ok {
		t.Fatal(err)
	}
	return outcome{s.steady(out.String()), s.steady(errs.String()), cmd.ProcessState.ExitCode()}
}

// awaitWatchers waits until the server has n watchers, or ctx ends.
func (s *side) awaitWatchers(ctx context.Context, n int) {
	_ = testtime.Poll(ctx, func() error { // the caller reports the end of ctx
		resp, err := http.Get("http://" + s.server.Addr + "/v2/stats/store")
		if err != nil {
			return err
		}
		var stats struct{ Watchers int }
		err = json.NewDecoder(resp.Body).Decode(&stats)
		if err == nil && stats.Watchers != n {
			err = fmt.Errorf("%d watchers", stats.Watchers)
		}
		return errors.Join(err, resp.Body.Close())
	})
}

var (
	moment   = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z`)
	left     = regexp.MustCompile(`("ttl":|TTL: )[1-9]\d*`)
	memberID = regexp.MustCompile(`\b[0-9a-f]{15,16}\b`)
	stty     = regexp.MustCompile(`(?m)^stty: .*\n`) // output of stty, which etcdctl runs
	stamp    = regexp.MustCompile(`(?m)^\d{4}[-/]\d\d[-/]\d\d \d\d:\d\d:\d\d\.\d+ (I \| )?`)
)

// steady replaces all texts that differ between two runs.
func (s *side) steady(text string) string {
	text = strings.NewReplacer(s.server.Addr, "ADDR", s.dir, "DIR").Replace(text)
	text = moment.ReplaceAllString(text, "TIME")
	text = left.ReplaceAllString(text, "${1}LEFT")
	text = memberID.ReplaceAllString(text, "ID")
	text = stamp.ReplaceAllString(text, "")
	return stty.ReplaceAllString(text, "")
}

func TestSameAsEtcdctl(t *testing.T) {
	etcd, ctl, err := process.V2Etcd()
	if err != nil {
		t.Fatal(err)
	}
	cairn, err := process.BuildCairn()
	if err != nil {
		t.Fatal(err)
	}
	theirs, ours := []string{ctl}, []string{cairn.Path, "etcdctl"}
	sides := []*side{
		newSide(t, "etcdctl, cairn", theirs, cairn),
		newSide(t, "cairn ctl, cairn", ours, cairn),
		newSide(t, "etcdctl, etcd", theirs, etcd),
		newSide(t, "cairn ctl, etcd", ours, etcd),
	}
	lines := append(script(t), generate(*seed, *random)...)
	used := map[string]int{}
	for _, l := range lines {
		var got [4]outcome
		var wait sync.WaitGroup
		for i, s := range sides {
			wait.Go(func() { got[i] = s.run(t, l) })
		}
		wait.Wait()
		for _, pair := range []struct{ a, b int }{{0, 1}, {2, 3}, {1, 3}} {
			compare(t, l, sides[pair.a].name, sides[pair.b].name, got[pair.a], got[pair.b], used)
		}
		if t.Failed() && t.Context().Err() != nil {
			return
		}
	}
	for _, k := range knownDifferences {
		if used[k.name] == 0 {
			t.Errorf("the known difference %q did not occur", k.name)
		}
	}
	t.Logf("%d command lines; known differences: %v", len(lines), used)
}

func compare(t *testing.T, l line, nameA, nameB string, a, b outcome, used map[string]int) {
	for _, k := range knownDifferences {
		if a == b {
			return
		}
		if k.lines != nil && !k.lines(l) {
			continue
		}
		if x, y := k.same(a), k.same(b); x != a || y != b {
			used[k.name]++
			a, b = x, y
		}
	}
	if a != b {
		t.Errorf("%s\n  %s, %s\n%s", l, nameA, nameB, a.unlike(b))
	}
}

// base returns a directory in memory if there is one, because the test does not need a disk.
func base() string {
	if fi, err := os.Stat("/dev/shm"); err == nil && fi.IsDir() {
		return "/dev/shm"
	}
	return ""
}

func newSide(t *testing.T, name string, tool []string, p process.Program) *side {
	t.Helper()
	dir, err := os.MkdirTemp(base(), "ctl2-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	s, err := process.New(p, dir, "--enable-v2")
	if err != nil {
		t.Fatal(err)
	}
	s.Args = append(s.Args, "--advertise-client-urls", "http://"+s.Addr) // sync leads to this URL
	ctx := testtime.Context(t)
	if err := s.Start(ctx); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Stop() })
	return &side{name, tool, s, dir}
}

// script returns the command lines of script.txt.
func script(t *testing.T) (out []line) {
	f, err := os.Open("script.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range strings.Split(string(b), "\n") {
		if text == "" || strings.HasPrefix(text, "#") {
			continue
		}
		var l line
		if rest, ok := strings.CutPrefix(text, "^C "); ok {
			text, l.interrupt = rest, true
		}
		if before, after, ok := strings.Cut(text, " <<< "); ok {
			text, l.stdin = before, strings.ReplaceAll(after, `\n`, "\n")
		}
		l.words = split(text)
		out = append(out, l)
	}
	return out
}

// split divides a text at spaces outside of single quotes.
func split(text string) (out []string) {
	var word strings.Builder
	quoted, some := false, false
	for _, r := range text {
		switch {
		case r == '\'':
			quoted, some = !quoted, true
		case r == ' ' && !quoted:
			if some {
				out = append(out, word.String())
			}
			word.Reset()
			some = false
		default:
			word.WriteRune(r)
			some = true
		}
	}
	if some {
		out = append(out, word.String())
	}
	return out
}
