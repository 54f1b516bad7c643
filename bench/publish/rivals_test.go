package publish

import (
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestPageNamesLossesAndGapsAgainstRivals(t *testing.T) {
	pages, err := render(root, &report.Report{Rows: []*report.Row{{Work: "rivals: put, 1 client",
		Cairn: []report.Sample{{report.Throughput: 100}},
		Rivals: []report.Rival{{Name: report.ZooKeeper, Version: "3.8.0",
			Samples: []report.Sample{{report.Throughput: 200}}}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| ZooKeeper 3.8.0 | cairn |",
		"| 200/s | 100/s | 0.50, **cairn loses** |", "| put, 50 clients | not measured |",
		"This run lacks Consul."} {
		if !strings.Contains(pages[allRows], want) {
			t.Errorf("no %q in:\n%s", want, pages[allRows])
		}
	}
}
