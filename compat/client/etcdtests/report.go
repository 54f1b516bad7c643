package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// outcome says what has become of a test.
type outcome string

const (
	passed   outcome = "passed"
	differs  outcome = "differs"
	omitted  outcome = "left out"
	failed   outcome = "FAILED"
	outdated outcome = "PASSED, so remove it from the differences"
)

func (o outcome) isFault() bool { return o == failed || o == outdated }

// judge compares a run with the known difference of its test. A test that skips itself has failed.
func judge(passes bool, output string, known difference) outcome {
	isKnown := known != difference{}
	switch {
	case passes && known.isRace: // each run has the same counts
		return differs
	case passes && isKnown:
		return outdated
	case passes:
		return passed
	case isKnown && strings.Contains(output, known.failure):
		return differs
	case known.orFailure != "" && strings.Contains(output, known.orFailure):
		return differs
	default:
		return failed
	}
}

// report prints each test that has not passed, and a table. It returns an error for faults.
func report(to io.Writer, tests []*test) error {
	var text strings.Builder
	counts := map[string]map[outcome]int{}
	all := map[outcome]int{}
	for _, t := range tests {
		if counts[t.pkg()] == nil {
			counts[t.pkg()] = map[outcome]int{}
		}
		counts[t.pkg()][t.outcome]++
		all[t.outcome]++
		if t.outcome != passed {
			reason := leftOut[t.name] + differences[t.name].reason
			fmt.Fprintf(&text, "%s: %s. %s\n", t, t.outcome, reason)
		}
	}
	const columns = "%6v %6v %8v %6v  %s\n"
	fmt.Fprintf(&text, "\n"+columns, "PASSED", "DIFFER", "LEFT OUT", "FAILED", "PACKAGE")
	for _, pkg := range slices.Sorted(maps.Keys(counts)) {
		n := counts[pkg]
		fmt.Fprintf(&text, columns, n[passed], n[differs], n[omitted], n[failed]+n[outdated], pkg)
	}
	fmt.Fprintf(&text, "\n%d of %d tests pass.\n", all[passed], len(tests))
	if _, err := io.WriteString(to, text.String()); err != nil {
		return err
	}
	if faults := all[failed] + all[outdated]; faults > 0 {
		return fmt.Errorf("%d tests have failed", faults)
	}
	return nil
}

// checkExceptions returns an error if an exception does not name exactly one test.
func checkExceptions(tests []*test) error {
	count := map[string]int{}
	for _, t := range tests {
		count[t.name]++
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(leftOut)), maps.Keys(differences))
	for _, name := range names {
		if count[name] != 1 {
			return fmt.Errorf("exceptions.go names %s, and etcd has %d such tests", name, count[name])
		}
	}
	return nil
}
