package publish

import (
	"os"
	"path/filepath"
	"slices"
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

// Each row selects one work of the plan, and the pages stay short when a run has all of them.
func TestPagesOfACompleteRun(t *testing.T) {
	run := &report.Report{}
	for _, r := range slices.Concat(rows, rivalRows) {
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
	for name, most := range map[string]int{page: 12_000, "README.md": 7000} {
		if n := len(pages[name]); n >= most {
			t.Errorf("%s has %d bytes, and must stay below %d", name, n, most)
		}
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
	rest, found := pages[page], false
	for _, next := range []string{"| 100/s | 300/s | 3.0 |", "## Where cairn gains little",
		"| 1.00 s | 2.00 s | 0.50, **cairn loses** |", "| 2.5, ranges overlap |",
		"(etcd 0, cairn 4)",
		"lacks these rows:\n\n- put, 1 client\n"} {
		if _, rest, found = strings.Cut(rest, next); !found {
			t.Fatalf("%q is not at its place in:\n%s", next, pages[page])
		}
	}
}
