package rollout_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var rewrite = flag.Bool("rewrite", false, "write the results into testdata/nights.txt")

// A script has steps, with a blank line between them. A step has commands, a line "----", and what
// follows from them. After a change of the rules, run the test with -rewrite, and read the result.
func TestTheScriptOfTheNights(t *testing.T) {
	const path = "testdata/nights.txt"
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	var s script
	var steps []string
	for step := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		commands, _, _ := strings.Cut(step, "\n----")
		for line := range strings.Lines(commands) {
			if !strings.HasPrefix(line, "#") {
				s.do(t, strings.Fields(line))
			}
		}
		s.w.check(t)
		steps = append(steps, strings.Join(append([]string{commands, "----"}, s.w.log...), "\n"))
		s.w.log = nil
	}
	got := strings.Join(steps, "\n\n") + "\n"
	if *rewrite {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
		return
	}
	require.Equal(t, string(text), got)
}

type script struct {
	w      *world
	backup data
}

func (s *script) do(t *testing.T, words []string) {
	w, last := s.w, words[len(words)-1]
	duration, _ := time.ParseDuration(last)
	switch words[0] {
	case "service": // INSTANCES
		instances, err := strconv.Atoi(last)
		require.NoError(t, err)
		s.w = serving(0, instances, func(w *world) { w.steady = true })
		s.w.log = nil
	case "put": // KIND
		value := w.put(shared, last)
		w.note("revision %d has %s", w.revision, value)
	case "run": // TIME
		w.run(duration)
	case "stop": // MACHINE|all TIME
		for _, n := range w.nodes {
			if slices.Contains([]string{"all", n.name}, words[1]) {
				n.stop(duration)
			}
		}
	case "database-outage": // TIME
		w.note("the database is down")
		w.databaseOutage(duration)
		w.note("the database is back")
	case "backup":
		s.backup = w.backup()
	case "restore":
		w.restore(s.backup, true)
	case "retry":
		w.retry()
	case "wait":
		result := "succeeds"
		if err := w.waits(0); err != nil {
			result, _, _ = strings.Cut(fmt.Sprint("fails: ", err), ". ")
		}
		w.note("--wait %s", result)
	default:
		t.Fatalf("%q is no command", words[0])
	}
}
