//go:build unix

package libraries

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	installed = flag.String("installed", "", "the folder into which run.sh has built the drivers")
	only      = flag.String("libraries", "", "a pattern for the names of the libraries to run")
)

type library struct {
	name      string
	command   []string // runs in the folder of -installed
	elects    bool     // it has calls for an election
	oneMember bool     // it takes only one endpoint
	noTLS     bool
}

func chosenLibraries() []library {
	python := func(file string) []string { return []string{"python/env/bin/python", file} }
	all := []library{
		{name: "jetcd", elects: true, command: []string{"java", "-XX:TieredStopAtLevel=1",
			"-XX:+UseSerialGC", "-cp", "java/classes:java/lib/*", "Jobs"}},
		{name: "etcd-client", elects: true, command: []string{"rust/debug/jobs"}},
		{name: "etcd3", elects: true, command: []string{"node", "node/jobs.ts"}},
		{name: "etcd3aio", elects: true, command: python("python/jobs_etcd3aio.py")},
		{name: "etcd3gw", oneMember: true, command: python("python/jobs_etcd3gw.py")},
		{name: "aetcd", oneMember: true, noTLS: true, command: python("python/jobs_aetcd.py")},
	}
	chosen := regexp.MustCompile(*only)
	return slices.DeleteFunc(all, func(l library) bool { return !chosen.MatchString(l.name) })
}

const tokenSeconds = 10

// fault strikes a scene. The jobs must go on before its repair, and after it.
type fault struct {
	name     string
	flags    []string
	byChance []string // errors that etcd gives too, but not in each run
	strike   func(*scene) (repair func())
}

var faults = []fault{
	{name: "rolling restart", byChance: []string{absent, badToken}, strike: func(s *scene) func() {
		s.underCalls(s.restartEach)
		return func() {}
	}},
	{name: "killed leader", byChance: []string{absent, badToken}, strike: func(s *scene) func() {
		leader := s.firstLeads()
		s.underCalls(func() {
			leader.Kill()
			s.write()
		})
		return func() { leader.Start() }
	}},
	{name: "frozen member", byChance: []string{absent}, strike: func(s *scene) func() {
		leader := s.firstLeads()
		s.underCalls(func() {
			require.NoError(s.t, leader.Pause())
			s.write()
		})
		return func() { require.NoError(s.t, leader.Resume()) }
	}},
	{name: "compaction", strike: func(s *scene) func() {
		s.underCalls(s.compact)
		return func() {}
	}},
	// The restarts end each watch, so it must resume at a revision that is gone.
	{name: "compaction behind a watch", byChance: []string{absent, badToken, compacted},
		strike: func(s *scene) func() {
			s.whileAway(func() {
				s.restartEach()
				s.compact()
			})
			return func() {}
		}},
	// A client that wakes up may find that the time of its keepalive is over.
	{name: "expired token", byChance: []string{absent},
		flags: []string{"--auth-token-ttl", fmt.Sprint(tokenSeconds)},
		strike: func(s *scene) func() {
			// real time: each use prolongs a token, so nobody may use it meanwhile.
			s.whileAway(func() { time.Sleep((tokenSeconds + 3) * time.Second) })
			return func() {}
		}},
}

func (s *scene) compact() {
	s.must("a compaction", func(ctx context.Context) error {
		_, err := s.admin.Compact(ctx, s.write(), clientv3.WithCompactPhysical())
		return err
	})
	_, err := s.admin.Get(testtime.Context(s.t), "other", clientv3.WithRev(1))
	require.ErrorIs(s.t, err, rpctypes.ErrCompacted)
}

// play returns the errors that each library has given to its application.
func (f fault) play(t *testing.T, program string) map[string][]string {
	s := newScene(t, program, f.flags...)
	apps := slices.Clone(s.apps)
	s.each("at the start", (*application).begin)
	s.each("before the fault", (*application).shortJobs)
	repair := f.strike(s)
	s.each("after the fault", (*application).goesOn)
	repair()
	s.each("after the repair", (*application).shortJobs)
	failures := map[string][]string{}
	for _, a := range apps {
		failures[a.name] = a.failures()
		t.Logf("%s: %d calls, errors: %v", a.name, a.calls.Load(), countKinds(a.failures()))
	}
	return failures
}

// The kinds of errors.
const absent, badToken, compacted = "member is absent", "invalid token", "compacted"

// Each library has its own words for an absent member, and chance decides which call meets it.
var kinds = []struct {
	name string
	text *regexp.Regexp
}{
	{badToken, regexp.MustCompile(`invalid auth token`)},
	{compacted, regexp.MustCompile(`(?i)compacted`)},
	{absent, regexp.MustCompile(`(?i)unavailable|connection|transport error|timed out|timeout|` +
		`deadline|server stopped|unexpectedly ended|circuit breaker|channel closed|` +
		`io exception|network closed`)},
}

// countKinds groups errors. An unknown error is a kind of its own.
func countKinds(failures []string) map[string]int {
	counts := map[string]int{}
	for _, failure := range failures {
		for _, kind := range kinds {
			if kind.text.MatchString(failure) {
				failure = kind.name
				break
			}
		}
		counts[failure]++
	}
	return counts
}

// All jobs must go on with cairn, and it may give no kind of error that etcd does not give.
func TestJobsGoOnThroughFaults(t *testing.T) {
	if *installed == "" {
		t.Skip("use `.ci/run libraries`")
	}
	process.Binary = os.Getenv("CAIRN_BIN")
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			var etcd, cairn map[string][]string
			t.Run("etcd", func(t *testing.T) { etcd = f.play(t, os.Getenv("ETCD_PROGRAM")) })
			t.Run("cairn", func(t *testing.T) { cairn = f.play(t, process.Binary) })
			for name, failures := range cairn {
				own := countKinds(failures)
				maps.DeleteFunc(own, func(kind string, _ int) bool {
					return countKinds(etcd[name])[kind] > 0 || slices.Contains(f.byChance, kind)
				})
				if len(own) > 0 {
					t.Errorf("%s gets these errors only from cairn: %v\n%q", name, own, failures)
				}
			}
		})
	}
}
