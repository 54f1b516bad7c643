package publish

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/bench/measure"
	"github.com/cairn-kv/cairn/bench/report"
)

const root = "../.."

func TestPagesShowTheKeptRun(t *testing.T) {
	pages, err := Pages(root)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range pages {
		if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || string(got) != want {
			t.Errorf("%s differs from %s (%v): cd bench && go run . -render", name, RunFile, err)
		}
	}
}

// Each row selects one work of the plan, and the READMEs have all their rows then.
func TestPagesOfACompleteRun(t *testing.T) {
	run := &report.Report{}
	for _, r := range publishedRows() {
		works := (&measure.Run{Plan: measure.Published(), Want: r.work.MatchString}).Works()
		if len(works) != 1 {
			t.Fatalf("%s selects %q", r.work, works)
		}
		sample := report.Sample{}
		for _, m := range r.metrics {
			sample[m] = 123456
		}
		rounds := []report.Sample{sample, sample}
		run.Rows = append(run.Rows, &report.Row{Work: works[0], Etcd: rounds, Cairn: rounds,
			Rivals: []report.Rival{{Name: report.ZooKeeper, Samples: rounds},
				{Name: report.Consul, Samples: rounds}}})
	}
	pages, err := render(root, run)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(pages[allRows], "This run lacks") {
		t.Errorf("rows are missing:\n%s", pages[allRows])
	}
	if n := strings.Count(pages[allRows], "| 123,456/s / 123,456/s |"); n != len(noisyRows) {
		t.Errorf("%d rows show a noisy client:\n%s", n, pages[allRows])
	}
	for _, name := range []string{"README.md", "README.zh-CN.md"} {
		if n := len(figuresOf(pages[name])); n != len(readmeHeadlines) {
			t.Errorf("%s has %d figures:\n%s", name, n, pages[name])
		}
	}
}

// etcd's count leaves out its mapped file, so it would look like a loss of cairn.
func TestThePageHasOnlyCairnsReadsOfACompaction(t *testing.T) {
	pages, err := render(root, &report.Report{Rows: []*report.Row{{
		Work:  "routine compaction after 5500 changes, with 200000 keys",
		Etcd:  []report.Sample{{report.CPU: 2, report.ReadBytes: 7.7e6}},
		Cairn: []report.Sample{{report.CPU: 1, report.ReadBytes: 45e6}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	const want = "\n  - compaction after 5500 changes, 200,000 keys of 2 KB: 45.0 MB\n"
	if !strings.Contains(pages[allRows], want) {
		t.Errorf("no %q in:\n%s", want, pages[allRows])
	}
	if strings.Contains(pages[allRows], "7.7 MB") {
		t.Errorf("the page has the bytes of etcd:\n%s", pages[allRows])
	}
}

func TestOnlyClearGainsCountAsAhead(t *testing.T) {
	pages, err := render(root, &report.Report{Rows: []*report.Row{{Work: "put, 1000 clients",
		Etcd: []report.Sample{{report.Throughput: 100, report.P99: 1, report.CPUPerOp: 1},
			{report.CPUPerOp: 9, report.Failed: 0}},
		Cairn: []report.Sample{{report.Throughput: 300, report.P99: 2, report.CPUPerOp: 2,
			report.Failed: 4}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	rest, found := pages[allRows], false
	for _, next := range []string{"| 100/s | 300/s | 3.0 |", "## Where cairn gains little",
		"| 1.00 s | 2.00 s | 0.50, **cairn loses** |", "| 2.5, ranges overlap |",
		"(etcd 0, cairn 4)",
		"lacks these rows:\n\n- put, 1 client\n"} {
		if _, rest, found = strings.Cut(rest, next); !found {
			t.Fatalf("%q is not at its place in:\n%s", next, pages[allRows])
		}
	}
}
