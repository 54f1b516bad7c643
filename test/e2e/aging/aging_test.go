//go:build e2e

package aging

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/census"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

var (
	duration = flag.Duration("aging.for", 2*time.Hour, "how long the cluster runs")
	outDir   = flag.String("aging.out", "", "keep samples, logs and heap profiles in this directory")
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

const (
	// A round lasts as long as the retentions. The census judges those after settlingRounds.
	// A member keeps the lists of its last ten compactions. Until the large one of fillBuffers has
	// gone, its end would hide a leak.
	rounds          = 24
	settlingRounds  = 13
	samplesPerRound = 5
)

func TestTheCensusStaysLevel(t *testing.T) {
	out := *outDir
	if out == "" {
		out = t.TempDir()
	}
	require.NoError(t, os.MkdirAll(out, 0o755))
	file, err := os.Create(filepath.Join(out, "samples.jsonl"))
	require.NoError(t, err)
	defer func() { assert.NoError(t, file.Close()) }()

	retention := *duration / rounds
	s := startSite(t, retention, out)
	s.fillBuffers()
	began, jobs := time.Now(), s.startJobs()
	// These keys stay, so they must survive all compactions of the run.
	kept := workload.Start(t, workload.Config{Prefix: "kept/", Think: 20 * time.Second,
		OnlyNew: true})
	kept.Add("root", workload.Etcd(s.root))

	var samples []census.Sample
	for round := range rounds {
		finish := s.startRound(round)
		for i := range samplesPerRound {
			step := time.Duration(round*samplesPerRound + i + 1)
			// real time: the pace of the samples
			time.Sleep(time.Until(began.Add(step * retention / samplesPerRound)))
			sample := s.sample()
			sample.Age = time.Since(began)
			samples = append(samples, sample)
			require.NoError(t, json.NewEncoder(file).Encode(sample))
		}
		acknowledged, failed := finish()
		t.Logf("round %d: %d writes acknowledged, %d calls failed; %v; CPU so far: %v\n%v", round+1,
			acknowledged, failed, jobs, s.cpu(), samples[len(samples)-1])
		if round+1 == settlingRounds || round+1 == rounds {
			s.saveHeaps(out, round+1)
		}
	}

	verdict, err := census.Judge(samples, settlingRounds*retention)
	require.NoError(t, err)
	t.Logf("the census after %v:\n%v", time.Since(began).Round(time.Second), verdict)
	assert.NoError(t, verdict.Err())
	for _, j := range jobs {
		assert.Greater(t, j.succeeded.Load(), j.failed.Load(), "the load is too thin: %v", j)
	}
	for _, m := range s.members {
		s.verify(kept, m.Connect())
	}
	require.NotEmpty(t, kept.Writes(0))
	s.awaitStandby()
}

func (s *site) processes() []*process.Member {
	return append([]*process.Member{s.standby}, s.members...)
}

func (s *site) sample() (sample census.Sample) {
	testtime.UntilNoError(s.t, "take the census", func() (err error) {
		ctx := testtime.Context(s.t)
		for _, m := range s.processes() {
			require.True(s.t, m.Running(), "%s has ended:\n%s", m.Name, m.LogTail())
		}
		sample, err = s.count(ctx)
		return err
	})
	return sample
}

func (s *site) cpu() map[string]time.Duration {
	used := map[string]time.Duration{}
	for _, m := range s.processes() {
		var err error
		used[m.Name], err = m.CPU()
		require.NoError(s.t, err)
	}
	return used
}

// saveHeaps keeps the profiles that show where a heap has grown: go tool pprof -base OLD NEW.
func (s *site) saveHeaps(dir string, round int) {
	for _, m := range s.members {
		testtime.UntilNoError(s.t, "save a heap profile", func() error {
			ctx := testtime.Context(s.t)
			profile, err := s.request(ctx, m, http.MethodGet, "/debug/pprof/heap?gc=1")
			if err != nil {
				return err
			}
			name := fmt.Sprintf("%s-round-%d.heap", m.Name, round)
			return os.WriteFile(filepath.Join(dir, name), []byte(profile), 0o644)
		})
	}
}

// awaitStandby waits until the standby has the present revision of the cluster.
func (s *site) awaitStandby() {
	var goal int64
	testtime.UntilNoError(s.t, "the standby follows", func() error {
		ctx := testtime.Context(s.t)
		if goal == 0 {
			read, err := s.root.Get(ctx, "any")
			if err != nil {
				return err
			}
			goal = read.Header.Revision
		}
		metrics, err := s.request(ctx, s.standby, http.MethodGet, "/metrics")
		if err != nil {
			return err
		}
		revision, err := figure(metrics, "cairn_standby_revision")
		if err == nil && revision < goal {
			err = fmt.Errorf("it is at revision %d of %d", revision, goal)
		}
		return err
	})
}
