package etcdctl

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
)

var formats = []string{"fields", "json", "protobuf", "simple", "table"}

func long() bool { return os.Getenv("CAIRN_MATRIX") != "" }

func TestOutput(t *testing.T) {
	t.Parallel()
	var passes sync.WaitGroup // all at once, because each waits for timers of its etcd
	for _, format := range formats {
		if !long() && format != "simple" && format != "json" {
			continue
		}
		passes.Go(func() { t.Run(format, func(t *testing.T) { runScript(t, format) }) })
	}
	passes.Wait()
}

func runScript(t *testing.T, format string) {
	s := newScene(t)
	for _, r := range readScript(t) {
		switch {
		case r.tool == "do":
			s.do(r.args[0], r.args[1:])
		case r.is("long") && !long():
		case r.is("all") || format == "simple":
			s.compare(r, format)
		}
	}
}

func (s *scene) compare(r row, format string) {
	global := []string{"-w", format}
	if r.tool == "ctl" && !slices.Contains(r.args, "--endpoints") {
		global = append(global, "--endpoints", "$PROXY")
	}
	s.proxy.keepKeys.Store(slices.Contains(r.args, "lock") || slices.Contains(r.args, "elect"))
	r.args = s.expand(append(global, r.args...))
	s.proxy.record(true)
	want := run(s.t, theirs, s.theirDir, r)
	s.proxy.record(false)
	got := run(s.t, ours, s.ourDir, r)
	want["requests"] = s.proxy.unused()
	if r.is("all") && format == "simple" && r.is("fails") == (want["code"] == "exit status 0") {
		s.t.Errorf("%s: etcd's tool ends with %s: %s", r.text, want["code"], want["stderr"])
	}
	if refusal := badFormat.FindString(want["stderr"]); refusal != "" {
		want = result{"stderr": refusal, "code": want["code"]} // cairn checks the format first
	}
	if r.is("long") {
		ignoreVerdict(want)
		ignoreVerdict(got)
	}
	for _, part := range []string{"stdout", "stderr", "code", "requests"} {
		a, b := mask(r, part, want[part]), mask(r, part, got[part])
		known := slices.Contains(r.differs, part)
		inFormat := slices.Contains(r.differs, format+"/"+part)
		switch {
		case part == "stderr" && slices.Contains(r.differs, "cause") && a != "" &&
			strings.HasPrefix(b, strings.TrimSuffix(a, "\n")):
		case a != b && !known && !inFormat:
			s.t.Errorf("%s: %s differs in %s", r.text, part, firstDifference(a, b))
		case a == b && (inFormat || known && format == "simple"):
			s.t.Errorf("%s: %s no longer differs: update the script and the manual", r.text, part)
		}
	}
}

func firstDifference(want, got string) string {
	a, b := strings.SplitAfter(want, "\n"), strings.SplitAfter(got, "\n")
	i := 0
	for a[i] == b[i] { // only the last line has no line end, so one line differs
		i++
	}
	return fmt.Sprintf("line %d\netcd:  %q\ncairn: %q", i+1, a[i], b[i])
}

// ignoreVerdict lets "check perf" pass on a slow machine.
func ignoreVerdict(r result) {
	if lines, failed := strings.CutSuffix(r["stdout"], "\nFAIL\n"); failed {
		r["code"], r["stdout"] = "exit status 0", strings.NewReplacer(
			"FAIL: Throughput too low:", "PASS: Throughput is",
			"Slowest request took too long:", "PASS: Slowest request took",
			"Stddev too high:", "PASS: Stddev is").Replace(lines)+"\nPASS\n"
	}
}

var (
	badFormat = regexp.MustCompile(`Error: .*(not supported as output format|is only for).*\n`)
	logLine   = regexp.MustCompile(`(?m)^(\{"level":|\d{4}-\S+\t(info|warn)\t).*\n`)
	usage     = regexp.MustCompile(`(?s)\nUsage:\n.*`)
	duration  = regexp.MustCompile(`[\d.]+[µm]?s\b`)
	padding   = regexp.MustCompile(`( )+|(─)+`)
	figure    = regexp.MustCompile(`-?\d[\d.]*`)
)

// mask removes the log, the help behind an error, and what a tool measures itself.
func mask(r row, part, text string) string {
	text = process.WithCairnsVersion(text)
	if part == "stderr" {
		text = usage.ReplaceAllString(logLine.ReplaceAllString(text, ""), "\nUsage:")
	}
	if r.is("measured") && part != "code" {
		text = padding.ReplaceAllString(duration.ReplaceAllString(text, "TIME"), "$1$2")
		if r.is("long") {
			text = figure.ReplaceAllString(text, "N")
		}
	}
	// The protobuf library prints one space or two, depending on the hash of the program.
	return strings.ReplaceAll(text, "  alarm:", " alarm:")
}
